package console

import (
	"maps"
	"net/http"
	"strconv"

	"gregor/broker/config"
	"gregor/broker/internal/observe/console/web"
	"gregor/broker/internal/registry"
	"gregor/broker/internal/registry/model"
	"gregor/broker/internal/registry/rest"
	"gregor/internal/registryapi"
)

// parseCost is how many times its size a request takes while its schema is parsed and stored.
const parseCost = 32

// ListenRegistry binds gregor.registry.listener, which has the guards, logins and limits of the console, but no pages
// or sessions. It does not use Config.Routes.
func ListenRegistry(c Config) (*Server, error) {
	return listen(c, site{
		name: "schema registry", serves: "the schema registry", key: "gregor.registry.listener",
		in:    func(s *config.Server) config.HTTP { return s.Registry },
		route: (*handler).routeRegistry, writeProblem: writeRegistryProblem,
	})
}

func (h *handler) routeRegistry() http.Handler { return h.handlerOf(web.Route{Handle: serveRegistry}) }

func serveRegistry(w http.ResponseWriter, r *web.Request) error {
	body, err := r.ReadBody(rest.MaxBody)
	if err != nil {
		return err
	}
	reserved := parseCost * len(body)
	if rest.IsLongList(r.URL.EscapedPath()) {
		reserved += rest.MaxList
	}
	if err := r.Reserve(reserved); err != nil {
		return err
	}
	in := registryapi.Request{Method: r.Method, Path: r.URL.RequestURI(), Body: body}
	if r.Method == http.MethodHead {
		in.Method = http.MethodGet
	}
	out, err := registry.Transport(r.Caller)(r.Context(), in)
	if err == nil && in.Method == http.MethodGet { // a change that is made must be reported
		err = r.Reserve(max(0, len(out.Body)-reserved))
	}
	if err == nil {
		writeRegistryResponse(w, out)
	}
	return err
}

// writeRegistryProblem gives a refusal of the listener the body that the registry's clients expect.
func writeRegistryProblem(w http.ResponseWriter, p *web.Problem) {
	code := model.Code(p.Status)
	if p.Status == http.StatusRequestEntityTooLarge {
		code = model.TooLarge
	}
	maps.Copy(w.Header(), p.Header)
	writeRegistryResponse(w, rest.Failure(code.Errorf("%s", p.Detail)).Response)
}

func writeRegistryResponse(w http.ResponseWriter, r registryapi.Response) {
	w.Header().Set("Content-Type", registryapi.ContentType)
	w.Header().Set("Content-Length", strconv.Itoa(len(r.Body)))
	w.WriteHeader(r.Status)
	_, _ = w.Write(r.Body) // if the client has left, there is nobody to tell
}
