package settingsweb

import (
	"embed"
	"fmt"
	"html/template"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/configview"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/internal/limits/units"
)

//go:embed templates
var files embed.FS

// allBrokers stands in a path for the dynamic defaults of the cluster.
const allBrokers = "default"

// Routes returns the pages and the JSON routes.
func Routes() (routes []web.Route) {
	p := pages{ui.NewTemplates(files, template.FuncMap{
		"hint": valueHint, "internal": topicview.IsInternal, "key": breakableKey,
		"table": func(v ui.View, items []configview.Setting) table { return table{v, items} },
	})}
	for _, path := range []string{"/topics/{topic}/settings", "/groups/{group}/settings", "/brokers/{broker}/settings"} {
		routes = append(routes,
			web.Get(web.API+path, with(getSettings)), web.Patch(web.API+path, with(changeSettings)),
			web.Get(path, with(p.show)), web.Form(path, web.MaxBody, with(p.submit)))
	}
	return routes
}

// subject is the owner of the settings that a request is about.
type subject struct {
	configview.Resource
	kind, name string
}

func subjectOf(r *web.Request) (subject, error) {
	switch name := r.PathValue("broker"); {
	case r.PathValue("topic") != "":
		return subject{configview.Topic(r.Name("topic")), "topic", r.Name("topic")}, nil
	case r.PathValue("group") != "":
		return subject{configview.Group(r.Name("group")), "group", r.Name("group")}, nil
	case name == allBrokers:
		return subject{configview.Cluster(), "broker", name}, nil
	default:
		id, err := strconv.ParseUint(name, 10, 31)
		if err != nil {
			return subject{}, web.BadRequest("%.100q is not a broker; give its id, or %s for all", name, allBrokers)
		}
		return subject{configview.Broker(int32(id)), "broker", fmt.Sprint(id)}, nil
	}
}

func (s subject) settings(r *web.Request) (configview.Settings, error) {
	if s.Own == configview.FromTopic {
		return topicview.GetSettings(r.Context(), r.Caller, s.name)
	}
	return s.Describe(r.Context(), r.Caller)
}

// convertUnits replaces values such as 7d by plain numbers.
func convertUnits(changes map[string]*string) error {
	for name, value := range changes {
		if value == nil {
			continue
		}
		plain, err := units.Convert(name, *value)
		if err != nil {
			return web.BadRequest("%v", err)
		}
		changes[name] = &plain
	}
	return nil
}

// change applies changes, or only validates them.
func (s subject) change(r *web.Request, changes map[string]*string, dryRun bool) error {
	err := s.Change(r.Context(), r.Caller, changes, dryRun)
	if dryRun {
		return err
	}
	// A broker's key may hold a secret under any name, and an error may quote it. The broker logs the public values.
	var attrs []string
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		switch value := changes[name]; {
		case value == nil:
			attrs = append(attrs, name+" (reset)")
		case s.IsBroker() || err != nil:
			attrs = append(attrs, name)
		default:
			attrs = append(attrs, name+"="+*value)
		}
	}
	var logged error
	if err != nil {
		logged = web.Errorf(0, "%s", web.ProblemOf(err).Kafka)
	}
	_ = r.Audit("change settings", logged, s.kind, s.name, "settings", strings.Join(attrs, ", "))
	return err
}
