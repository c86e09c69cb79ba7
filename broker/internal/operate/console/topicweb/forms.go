package topicweb

import (
	"fmt"
	"math"
	"net/http"
	"strings"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/internal/admin/consequence"
)

// action carries out a form. It returns the page to go to, and the message for it.
type action func(r *web.Request) (path, message string, err error)

// form returns the handler of a form, which shows the form's page again if the action is refused.
func form(act action, again renderer) web.Handler {
	return func(w http.ResponseWriter, r *web.Request) error { return carryOut(w, r, act, again) }
}

func carryOut(w http.ResponseWriter, r *web.Request, act action, again renderer) error {
	path, message, err := act(r)
	if err != nil {
		return again(w, r, web.ProblemOf(err))
	}
	return web.Redirect(w, r, path, message)
}

// submitNew shows the form of a new topic again, with a warning, until its dangerous settings have been confirmed.
func (h *handlers) submitNew(w http.ResponseWriter, r *web.Request) error {
	if warnings, plan := judgeNew(r); len(warnings) > 0 && r.Param("plan") != plan {
		return h.listPage(w, r, nil)
	}
	return carryOut(w, r, createForm, h.listPage)
}

// judgeNew returns the consequences of the settings in the form of a new topic, and the token that confirms them.
func judgeNew(r *web.Request) (warnings []string, plan string) {
	settings, _ := parseSettings(r.PostForm.Get("settings")) // createForm reports the error
	for _, c := range consequence.OfNewTopic(settings) {
		warnings = append(warnings, c.Sentence())
	}
	return warnings, web.Fingerprint(warnings)
}

func createForm(r *web.Request) (path, message string, err error) {
	t := topicview.NewTopic{Name: strings.TrimSpace(r.Param("name"))}
	if t.Partitions, err = optionalInt[int32](r, "partitions", 1, math.MaxInt32); err != nil {
		return "", "", err
	}
	if t.Replicas, err = optionalInt[int16](r, "replication_factor", 1, math.MaxInt16); err != nil {
		return "", "", err
	}
	if t.Settings, err = parseSettings(r.Param("settings")); err != nil {
		return "", "", err
	}
	_, err = create(r, t, false)
	return ui.TopicURL(t.Name), fmt.Sprintf("Created topic %s.", t.Name), err
}

// parseSettings reads lines of name=value.
func parseSettings(text string) (map[string]string, error) {
	settings := make(map[string]string)
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		name, value, ok := strings.Cut(line, "=")
		if name = strings.TrimSpace(name); !ok || name == "" {
			return nil, web.BadRequest("%.100q is not a setting; write one name=value on each line", line)
		}
		if _, twice := settings[name]; twice {
			return nil, web.BadRequest("%.100q is set twice; remove one of the lines", name)
		}
		settings[name] = strings.TrimSpace(value)
	}
	return settings, nil
}

func deleteForm(r *web.Request) (path, message string, err error) {
	name := r.Name("topic")
	if typed := strings.TrimSpace(r.PostForm.Get("confirm")); typed != name {
		return "", "", web.BadRequest("%.255q is not the name of this topic, so nothing was deleted.", typed)
	}
	return "/topics", fmt.Sprintf("Deleted topic %s.", name), remove(r)
}

func (h *handlers) switchForm(r *web.Request) (path, message string, err error) {
	change, result := closePartition, "closed for producers"
	switch action := r.Param("action"); action {
	case "open":
		change, result = openPartition, "open"
	case "close":
		if consumers, _ := r.Bool("read"); consumers { // closePartition reports a bad value
			result += " and consumers"
		}
	default:
		return "", "", web.BadRequest("action=%.100q: must be open or close", action)
	}
	n, err := h.apply(r, change)
	return r.URL.RequestURI(), fmt.Sprintf("Partition %d is %s.", n, result), err
}
