package rest

import (
	"net/http"
	"net/url"
	"strings"

	"gregor/broker/internal/registry/model"
	"gregor/internal/protocol/registryapi"
)

// route is a handler with the requests that it serves. http.ServeMux would not do: it redirects paths with a dot or a
// double slash, which clients send.
type route struct {
	method string
	path   string // S is a subject, N an id, a GUID or a version, and ... the rest
	handle func(*call) (any, error)
	fixed  string // the body, for a route that needs no state
	change string // what the audit log calls it
	memory int    // what the response may take, if that is much
}

func routes() []route {
	return []route{
		{method: "GET", path: "schemas/ids/N", handle: (*call).getByID},
		{method: "GET", path: "schemas/ids/N/schema", handle: (*call).getTextByID},
		{method: "GET", path: "schemas/ids/N/subjects", handle: (*call).listSubjectsOfID},
		{method: "GET", path: "schemas/ids/N/versions", handle: (*call).listVersionsOfID},
		{method: "GET", path: "schemas/guids/N", handle: (*call).getByGUID},
		{method: "GET", path: "schemas/guids/N/ids", handle: (*call).listIDsOfGUID},
		{method: "GET", path: "schemas", handle: (*call).listSchemas, memory: registryapi.MaxList},
		{method: "GET", path: "contexts", handle: (*call).listContexts},
		{method: "GET", path: "subjects", handle: (*call).listSubjects, memory: registryapi.MaxList},

		{method: "POST", path: "subjects/S", handle: (*call).lookUp},
		{method: "DELETE", path: "subjects/S", handle: (*call).deleteSubject, change: "delete subject"},
		{method: "GET", path: "subjects/S/versions", handle: (*call).listVersions},
		{method: "POST", path: "subjects/S/versions", handle: (*call).register, change: "register schema"},
		{method: "GET", path: "subjects/S/versions/N", handle: (*call).getVersion},
		{method: "DELETE", path: "subjects/S/versions/N", handle: (*call).deleteVersion, change: "delete version"},
		{method: "GET", path: "subjects/S/versions/N/schema", handle: (*call).getVersionText},
		{method: "GET", path: "subjects/S/versions/N/referencedby", handle: (*call).listReferrers},
		{method: "POST", path: "compatibility/subjects/S/versions", handle: (*call).testCompatibility},
		{method: "POST", path: "compatibility/subjects/S/versions/N", handle: (*call).testCompatibility},

		{method: "GET", path: "config", handle: (*call).getConfig},
		{method: "GET", path: "config/S", handle: (*call).getConfig},
		{method: "PUT", path: "config", handle: (*call).putConfig, change: "set config"},
		{method: "PUT", path: "config/S", handle: (*call).putConfig, change: "set config"},
		{method: "DELETE", path: "config", handle: (*call).deleteConfig, change: "delete config"},
		{method: "DELETE", path: "config/S", handle: (*call).deleteConfig, change: "delete config"},
		{method: "GET", path: "mode", handle: (*call).getMode},
		{method: "GET", path: "mode/S", handle: (*call).getMode},
		{method: "PUT", path: "mode", handle: (*call).putMode, change: "set mode"},
		{method: "PUT", path: "mode/S", handle: (*call).putMode, change: "set mode"},
		{method: "DELETE", path: "mode", handle: (*call).deleteMode, change: "delete mode"},
		{method: "DELETE", path: "mode/S", handle: (*call).deleteMode, change: "delete mode"},

		{method: "GET", path: "", fixed: "{}"},
		{method: "GET", path: "schemas/types", fixed: `["JSON","PROTOBUF","AVRO"]`},
		{method: "GET", path: "associations/...", fixed: "[]"},
	}
}

// target is what the method and the path of a request say.
type target struct {
	route   *route
	context string // of the prefix /contexts/NAME
	subject string // qualified; the defaults of the context if the path has none
	number  string
	query   url.Values
}

// split returns the context of a path and its other segments, unescaped.
func split(path string) (context string, segments []string, err error) {
	segments = strings.Split(strings.Trim(path, "/"), "/")
	for i := range segments {
		if segments[i], err = url.PathUnescape(segments[i]); err != nil {
			return "", nil, model.BadRequest.Errorf("the path has an %v; write %% as %%25", err)
		}
	}
	if len(segments) > 2 && segments[0] == "contexts" {
		name := strings.TrimPrefix(strings.Trim(segments[1], ":"), ".")
		if strings.Contains(name, ":") {
			return "", nil, model.InvalidSubject.Errorf("context %.100q has a colon; write /contexts/.NAME", name)
		}
		return "." + name, segments[2:], nil
	}
	return model.DefaultContext, segments, nil
}

func (a *API) find(in registryapi.Request) (t target, err error) {
	if len(in.Path) > maxPath || len(in.Body) > registryapi.MaxBody {
		return t, model.TooLarge.Errorf("a request may have %d bytes in its path, and %d in its body",
			maxPath, registryapi.MaxBody)
	}
	path, query, _ := strings.Cut(in.Path, "?")
	context, segments, err := split(path)
	if err != nil {
		return t, err
	}
	var allowed []string
	for i := range a.routes {
		switch t = (target{route: &a.routes[i], context: context}); {
		case !t.match(segments):
		case t.route.method != in.Method:
			allowed = append(allowed, t.route.method)
		default:
			t.subject = model.Qualify(context, t.subject)
			t.query, _ = url.ParseQuery(query) // like unknown parameters, malformed ones are ignored
			return t, nil
		}
	}
	if allowed != nil {
		return t, model.MethodNotAllowed.Errorf("%.20q is not possible on %.300q; use %s", in.Method, path,
			strings.Join(allowed, ", "))
	}
	return t, model.RouteNotFound.Errorf("the schema registry has no route %.300q; /subjects lists its subjects", path)
}

// Intent is what a request is for.
type Intent struct {
	Subject string // empty if the path has none
	// Changes is false for a lookup and a check. Registers is for the change that adds a schema.
	Changes, Registers bool
}

// IntentOf reports false for a request without a route.
func (a *API) IntentOf(in registryapi.Request) (Intent, bool) {
	t, err := a.find(in)
	if err != nil {
		return Intent{}, false
	}
	changes := t.route.change != ""
	intent := Intent{Changes: changes, Registers: changes && in.Method == http.MethodPost}
	if !model.IsDefaults(t.subject) {
		intent.Subject = t.subject
	}
	return intent, true
}

func (t *target) match(segments []string) bool {
	for want := range strings.SplitSeq(t.route.path, "/") {
		switch {
		case len(segments) == 0:
			return false
		case want == "...":
			return true
		case want == "S":
			t.subject = segments[0]
		case want == "N":
			t.number = segments[0]
		case want != segments[0]:
			return false
		}
		segments = segments[1:]
	}
	return len(segments) == 0
}
