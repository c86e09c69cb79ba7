package settingsweb

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/configview"
)

// maxOpenDefaults is the number of defaults above which their list starts closed.
const maxOpenDefaults = 60

type pages struct{ templates *ui.Templates }

type pageData struct {
	Own           configview.Source
	Problem       string
	Set, Defaults []configview.Setting
	FoldDefaults  bool
	Brokers       []ui.Link
	// Editing is the setting whose form is shown, and Value what that form holds.
	Editing configview.Setting
	Value   string
	Warning string
	Preview *preview
}

// preview is a valid but dangerous change that has not been made yet.
type preview struct {
	Action, Plan string
	New          configview.Setting // its Value is nil for a reset to a value that is not known
	Consequences []string
	Trim         bool // a trim would delete records that the new retention still keeps
}

func (p pages) show(w http.ResponseWriter, r *web.Request, s subject) error {
	return p.render(w, r, s, nil, nil)
}

func (p pages) render(w http.ResponseWriter, r *web.Request, s subject, planned *preview, refused error) error {
	all, err := s.settings(r)
	if err != nil {
		return err
	}
	d, matching := pageData{Own: s.Own, Problem: all.Problem, Preview: planned}, all.Filter(r.Param("q")).Items
	set := slices.IndexFunc(matching, func(s configview.Setting) bool { return s.Source == configview.FromDefault })
	if set < 0 {
		set = len(matching)
	}
	d.Set, d.Defaults = matching[:set], matching[set:]
	d.FoldDefaults = len(d.Defaults) > maxOpenDefaults && len(d.Set) > 0 && r.Param("q") == ""
	if name := strings.TrimSpace(r.Param("name")); name != "" && !r.ReadOnly {
		d.Editing = s.Lookup(all, name)
		if d.Value = *cmp.Or(d.Editing.Value, new("")); r.PostForm.Has("value") && !d.Editing.Sensitive {
			d.Value = r.PostForm.Get("value")
		}
		d.Warning = s.Warning(name)
	}
	if s.IsBroker() {
		d.Brokers = brokerLinks(r, s.name)
	}
	page := s.page()
	page.Data = d
	return p.templates.Render(w, r, "settings.html", page.Refused(refused))
}

func (s subject) page() ui.Page {
	switch s.Own {
	case configview.FromTopic:
		return ui.TopicPage(s.name, ui.SettingsTab)
	case configview.FromGroup:
		crumbs := []ui.Link{{Text: "Groups", URL: "/groups"}, {Text: s.name, URL: ui.GroupURL(s.name)}}
		return ui.Page{Title: "Group settings", Section: ui.Groups, Crumbs: crumbs}
	}
	return ui.BrokersPage(ui.SettingsTab)
}

// brokerLinks lead to the same search in the settings of the cluster and of each running broker.
func brokerLinks(r *web.Request, current string) (links []ui.Link) {
	add := func(text, name string) {
		links = append(links, ui.Link{Text: text, URL: withSearch(r, "/brokers/"+name+"/settings"), Current: name == current})
	}
	add("All brokers", allBrokers)
	for _, id := range r.Caller.Cluster().IDs() {
		add(fmt.Sprint("Broker ", id), fmt.Sprint(id))
	}
	return links
}

func withSearch(r *web.Request, path string) string {
	if q := r.Param("q"); q != "" {
		return path + "?q=" + url.QueryEscape(q)
	}
	return path
}

func (p pages) submit(w http.ResponseWriter, r *web.Request, s subject) error {
	planned, message, err := s.carryOut(r)
	if planned != nil || err != nil {
		return p.render(w, r, s, planned, err)
	}
	return web.Redirect(w, r, withSearch(r, r.URL.EscapedPath()), message)
}

// carryOut makes the change of a form. If it is dangerous and was not confirmed, it returns a preview instead.
func (s subject) carryOut(r *web.Request) (planned *preview, message string, err error) {
	all, err := s.settings(r)
	if err != nil {
		return nil, "", err
	}
	name, action, value := strings.TrimSpace(r.Param("name")), r.Param("action"), r.PostForm.Get("value")
	now, changes := s.Lookup(all, name), map[string]*string{name: nil}
	switch secret := now.Sensitive; {
	case name == "":
		return nil, "", web.BadRequest("the name of the setting is missing")
	case action == "reset":
		message = fmt.Sprintf("Reset %s.", name)
	case action != "set":
		return nil, "", web.BadRequest("action=%.100q: must be set or reset", action)
	case secret && value == "": // the form does not hold the old value, so saving it untouched would clear a password
		return nil, "", web.BadRequest("the value is empty, so %.100s was not changed; type a value, or reset it", name)
	case secret:
		changes[name], message = &value, fmt.Sprintf("Changed %s.", name)
	default:
		changes[name], message = new(strings.TrimSpace(value)), fmt.Sprintf("Changed %s.", name)
	}
	if err := convertUnits(changes); err != nil {
		return nil, "", err
	}
	if consequences, trim := s.Consequences(r.Context(), r.Caller, all, changes); len(consequences) > 0 {
		if err := s.change(r, changes, true); err != nil {
			return nil, "", err
		}
		plan := web.Fingerprint(s.name, name, now.Value, now.Inherited, changes[name])
		if r.Param("plan") == "" {
			next := configview.Setting{Name: name, Value: cmp.Or(changes[name], now.Inherited)}
			return &preview{action, plan, next, consequences, trim}, "", nil
		}
		if err := web.CheckPlan(r.Param("plan"), plan); err != nil {
			return nil, "", err
		}
	}
	return nil, message, s.change(r, changes, false)
}
