package console

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/operate/console/login"
	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
)

// recheckInterval is how long a stream may outlast its user's login.
const recheckInterval = time.Second

// handler is the part of a Server that is made at the first request.
type handler struct {
	*Server
	routes   http.Handler
	mux      *http.ServeMux // nil for the registry
	origins  *http.CrossOriginProtection
	logins   *login.Manager
	forms    *web.Submissions
	shell    *ui.Shell // likewise
	failures loglimit.Limiter
}

func newHandler(s *Server) *handler {
	h := &handler{Server: s, origins: http.NewCrossOriginProtection(), forms: web.NewSubmissions(s.config.Now)}
	h.logins = login.New(login.Config{
		Users: s.config.Users, Audit: s.config.Audit, Now: s.config.Now,
		Listener: s.settings.Listener.Name, Port: netip.MustParseAddrPort(s.Addr()).Port(), BasePath: h.basePath,
		Offered: func() bool { return s.encrypted() && s.loginRequired() },
	})
	h.routes = s.site.route(h)
	return h
}

func (h *handler) routeConsole() http.Handler {
	h.mux, h.shell = http.NewServeMux(), ui.NewShell()
	unrouted := web.Route{Path: "/", Handle: h.unrouted}
	for _, route := range slices.Concat(h.config.Routes(), h.shell.Routes(), h.logins.Routes(), []web.Route{unrouted}) {
		h.mux.Handle(route.Method+" "+route.Path, h.handlerOf(route))
	}
	return underBasePath(h.basePath, h.mux)
}

func (h *handler) handlerOf(route web.Route) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		h.respond(w, r, func(w http.ResponseWriter, r *web.Request) error { return h.serve(route, w, r) })
	}
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	setSecurityHeaders(w.Header())
	if err := cmp.Or(h.checkHost(r), h.checkOrigin(r), h.checkProxy(r)); err != nil {
		h.site.writeProblem(w, web.ProblemOf(err)) // not a page, whose style sheet would be refused too
		return
	}
	h.routes.ServeHTTP(w, r)
}

func (h *handler) serve(route web.Route, w http.ResponseWriter, r *web.Request) error {
	if route.Public {
		return route.Handle(w, r)
	}
	valid, err := h.identify(r)
	if err != nil {
		return err
	}
	r.Restricted = h.shell != nil && !r.Caller.Request().May(api.Describe, api.Cluster())
	if r.ReadOnly && route.Method != http.MethodGet && route.Method != "" {
		return web.Errorf(http.StatusForbidden,
			"the console is read-only; to allow changes, restart the broker with gregor.http.read.only=false")
	}
	if wait := r.Caller.Throttled(); wait > 0 {
		p := web.RetryAfter(http.StatusTooManyRequests, wait,
			fmt.Sprintf("a quota of this user is used up; try again in %v", wait.Round(time.Millisecond)))
		p.Kafka = kerr.ThrottlingQuotaExceeded.Message
		return p
	}
	if route.Stream {
		return h.stream(route, w, r, valid)
	}
	if err := h.requests.take(r.Context(), h.site.slotWait, "requests at once"); err != nil {
		return err
	}
	defer h.requests.release()
	if route.MaxForm > 0 {
		return h.submit(route, w, r)
	}
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	r.Request = r.WithContext(ctx)
	return route.Handle(w, r)
}

// submit carries out a form even if its browser leaves. At a second click, a browser drops the first request, and a
// change that stopped halfway would have no result to show.
func (h *handler) submit(route web.Route, w http.ResponseWriter, r *web.Request) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), requestTimeout)
	defer cancel()
	defer context.AfterFunc(h.running, cancel)()
	r.Request = r.WithContext(ctx)
	return h.forms.Serve(route, w, r)
}

// identify sets the user of a request. It returns a function that reports whether the user would still get in.
func (h *handler) identify(r *web.Request) (valid func() bool, err error) {
	if !h.loginRequired() {
		r.Caller = h.config.Relay.NewCaller(api.Anonymous(), r.From())
		return func() bool { return !h.loginRequired() }, nil
	}
	if !h.encrypted() { // the Kafka listeners were restricted at run time
		return nil, web.Errorf(http.StatusForbidden, "the %s is closed: the broker now restricts who can "+
			"connect, and a login needs TLS; restart it with %s=https://%s", h.site.name, h.site.key, h.settings.Address)
	}
	user, err := h.logins.Authenticate(r)
	if err != nil {
		return nil, err
	}
	r.User = user.Name
	r.Caller = h.config.Relay.NewCaller(api.Principal{Type: "User", Name: user.Name}, r.From())
	return func() bool { return h.logins.Valid(user) }, nil
}

// stream runs a handler without a time limit, until its user is no longer valid or the server stops.
func (h *handler) stream(route web.Route, w http.ResponseWriter, r *web.Request, valid func() bool) error {
	if err := h.streams.take(r.Context(), 0, "streams"); err != nil {
		return err
	}
	defer h.streams.release()
	control := http.NewResponseController(w)
	_ = control.SetWriteDeadline(time.Time{}) // if the connection is closed, the first write says so

	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	watching.Go(func() {
		ticker := time.NewTicker(recheckInterval)
		defer ticker.Stop()
		for h.stopping.Err() == nil && valid() {
			select {
			case <-ctx.Done():
				return
			case <-h.stopping.Done():
			case <-ticker.C:
			}
		}
		cancel()
		_ = control.SetWriteDeadline(time.Now().Add(time.Second)) // for a client that has stopped reading
	})
	r.Request = r.WithContext(ctx)
	return route.Handle(w, r)
}

// unrouted answers the requests that no route matches.
func (h *handler) unrouted(_ http.ResponseWriter, r *web.Request) error {
	var allowed []string
	for _, method := range []string{"GET", "POST", "PUT", "PATCH", "DELETE"} {
		_, pattern := h.mux.Handler(&http.Request{Method: method, URL: r.URL})
		if strings.HasPrefix(pattern, method) {
			allowed = append(allowed, method)
		}
	}
	path := r.URL.EscapedPath()
	if list := strings.Join(allowed, ", "); list != "" {
		return web.Errorf(http.StatusMethodNotAllowed, "%.20s is not possible on %.300s; use %s", r.Method, path, list).
			WithHeader("Allow", list)
	}
	if wantsPage(r.Request) {
		return web.Errorf(http.StatusNotFound, "There is no page at %.300s.", path)
	}
	return web.Errorf(http.StatusNotFound, "there is nothing at %.300s; %s/openapi.json lists the routes",
		path, r.BasePath+web.API)
}
