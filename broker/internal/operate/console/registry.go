package console

import (
	"cmp"
	"maps"
	"net/http"
	"path"
	"strconv"
	"strings"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/console/web"
	"gregor/internal/config"
	"gregor/internal/protocol/registryapi"
)

// forwardCost is how many times its size a body takes on its way to the leader and back.
const forwardCost = 8

// listenRegistry binds gregor.registry.listener, which has the guards, logins and limits of the console, but no pages
// or sessions. It does not use Config.Routes.
func listenRegistry(c Config) (*Server, error) {
	return listen(c, site{
		name: "schema registry", serves: "the schema registry", key: "gregor.registry.listener",
		in:    func(s *config.Server) config.HTTP { return s.Registry },
		route: (*handler).routeRegistry, writeProblem: writeRegistryProblem,
		slotWait: requestTimeout / 2, // applications start together, and many serializers do not retry
	})
}

func (h *handler) routeRegistry() http.Handler { return h.handlerOf(web.Route{Handle: serveRegistry}) }

func serveRegistry(w http.ResponseWriter, r *web.Request) error {
	body, err := r.ReadBody(registryapi.MaxBody)
	if err != nil {
		return err
	}
	reserved := forwardCost * len(body)
	if last := path.Base(r.URL.Path); last == "schemas" || last == "subjects" {
		reserved += registryapi.MaxList
	}
	if err := r.Reserve(reserved); err != nil {
		return err
	}
	target := *r.URL
	agent := cmp.Or(r.Header.Get("Confluent-Client-Version"), r.UserAgent(), "unknown")
	client, _, _ := strings.Cut(agent, "/")
	mayWrite := r.Method == http.MethodPost || path.Base(r.URL.Path) == "latest"
	switch {
	case client == "javascript":
		target.RawQuery += "&" + registryapi.FromJavaScript + "=true"
	case mayWrite && (client == "go" || client == "Go-http-client"):
		target.RawQuery += "&" + registryapi.FromGo + "=true"
	case mayWrite && client == "dotnet":
		target.RawQuery += "&" + registryapi.FromDotNet + "=true"
	}
	in := registryapi.Request{Method: r.Method, Path: target.RequestURI(), Body: body}
	if agent != registryapi.CommandAgent {
		in.Agent = agent
	}
	if r.Method == http.MethodHead {
		in.Method = http.MethodGet
	}
	const question = relay.Question[registryapi.Request, registryapi.Response](registryapi.Question)
	out, err := relay.Ask(r.Context(), r.Caller, r.Caller.Cluster().Self, question, in)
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
	code := p.Status
	if p.Status == http.StatusRequestEntityTooLarge {
		code = registryapi.CodeTooLarge
	}
	maps.Copy(w.Header(), p.Header)
	writeRegistryResponse(w, registryapi.Failure(code, p.Detail))
}

func writeRegistryResponse(w http.ResponseWriter, r registryapi.Response) {
	w.Header().Set("Content-Type", registryapi.ContentType)
	w.Header().Set("Content-Length", strconv.Itoa(len(r.Body)))
	w.WriteHeader(r.Status)
	_, _ = w.Write(r.Body) // if the client has left, there is nobody to tell
}
