package console

import (
	"maps"
	"net/http"
	"runtime/debug"
	"strings"

	"gregor/broker/internal/operate/console/login"
	"gregor/broker/internal/operate/console/web"
	"gregor/internal/invariants"
)

// response remembers whether a handler has begun to answer.
type response struct {
	http.ResponseWriter
	memory *web.Memory
	begun  bool
}

func (w *response) WriteHeader(status int) {
	w.begun = true
	w.ResponseWriter.WriteHeader(status)
}

func (w *response) Write(b []byte) (int, error) {
	w.begun = true
	return w.memory.Write(b)
}

// Unwrap is for http.ResponseController.
func (w *response) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// respond runs a handler, and turns its error or panic into a response.
func (h *handler) respond(writer http.ResponseWriter, request *http.Request, handle web.Handler) {
	if invariants.Enabled {
		h.responding.RLock()
		defer h.responding.RUnlock()
	}
	memory := web.NewMemory(&h.memory, writer)
	defer memory.Release()
	w := &response{ResponseWriter: writer, memory: memory}
	r := &web.Request{
		Request: request, BasePath: h.basePath, ReadOnly: h.settings.ReadOnly, Memory: memory, AuditLog: h.config.Audit,
	}
	err := h.contain(w, r, handle)
	if err == nil {
		return
	}
	p := web.ProblemOf(err)
	if p.Status == http.StatusInternalServerError && request.Context().Err() == nil && h.failures.Allow() {
		h.config.Logger.Error(h.site.name+" request failed", "route", r.Pattern, "error", err)
	}
	switch {
	case w.begun && w.Header().Get("Content-Type") == "text/event-stream": // it may end after any event
	case w.begun:
		panic(http.ErrAbortHandler) // closes the connection, so that the client does not take a part for the whole
	case h.shell == nil || !wantsPage(request):
		h.site.writeProblem(w, p)
	case p.Status == http.StatusUnauthorized:
		login.Redirect(w, r)
	default:
		maps.Copy(w.Header(), p.Header)
		h.shell.Error(w, r, p.Status, p.Detail)
	}
}

func (h *handler) contain(w http.ResponseWriter, r *web.Request, handle web.Handler) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			h.config.Logger.Error(h.site.name+" request panicked", "route", r.Pattern, "panic", cause,
				"stack", string(debug.Stack()))
			err = web.Errorf(http.StatusInternalServerError, "the request failed; the broker's log has the details")
		}
	}()
	return handle(w, r)
}

// wantsPage reports whether an error should be HTML. Scripts get JSON also for paths outside the API.
func wantsPage(r *http.Request) bool {
	return !strings.HasPrefix(r.URL.Path+"/", "/api/") && strings.Contains(r.Header.Get("Accept"), "text/html")
}

func writeProblem(w http.ResponseWriter, p *web.Problem) {
	maps.Copy(w.Header(), p.Header)
	if web.WriteProblem(w, p) != nil {
		http.Error(w, p.Detail, p.Status)
	}
}
