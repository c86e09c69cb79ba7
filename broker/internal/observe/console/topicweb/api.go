package topicweb

import (
	"encoding/json"
	"net/http"

	"gregor/broker/internal/observe/console/ui"
	"gregor/broker/internal/observe/console/web"
	"gregor/broker/internal/observe/inspect/topicview"
)

func respond(w http.ResponseWriter, answer any, err error) error {
	if err != nil {
		return err
	}
	return web.JSON(w, http.StatusOK, answer)
}

func listTopics(w http.ResponseWriter, r *web.Request) error {
	hide, err := r.Bool("hide_internal")
	if err != nil {
		return err
	}
	list, err := topics(r, hide)
	return respond(w, list, err)
}

func getTopic(w http.ResponseWriter, r *web.Request) error {
	t, err := topicview.Get(r.Context(), r.Caller, r.Name("topic"))
	return respond(w, t, err)
}

// settingValues are the settings in a body. A value may be a string, a number, a boolean, or null to reset it.
type settingValues map[string]json.RawMessage

func (v settingValues) parse() (map[string]*string, error) {
	values := make(map[string]*string, len(v))
	for name, raw := range v {
		text := new(string(raw))
		switch raw[0] {
		case '{', '[':
			return nil, web.BadRequest("setting %.100q must be a string, with commas between the items of a list", name)
		case '"', 'n':
			if err := json.Unmarshal(raw, &text); err != nil {
				return nil, err
			}
		}
		values[name] = text
	}
	return values, nil
}

func createTopic(w http.ResponseWriter, r *web.Request) error {
	var body struct {
		Name       string        `json:"name"`
		Partitions *int32        `json:"partitions"`
		Replicas   *int16        `json:"replication_factor"`
		Settings   settingValues `json:"settings"`
		DryRun     bool          `json:"dry_run"`
	}
	if err := r.OnlyParams(); err != nil {
		return err
	}
	if err := r.ReadJSON(&body, web.MaxBody); err != nil {
		return err
	}
	values, err := body.Settings.parse()
	if err != nil {
		return err
	}
	t := topicview.NewTopic{
		Name: body.Name, Partitions: body.Partitions, Replicas: body.Replicas, Settings: map[string]string{},
	}
	for name, value := range values {
		if value != nil {
			t.Settings[name] = *value
		}
	}
	if t, err = topicview.Create(r.Context(), r.Caller, t, body.DryRun); err != nil || body.DryRun {
		return respond(w, t, err)
	}
	w.Header().Set("Location", web.API+ui.TopicURL(t.Name))
	return web.JSON(w, http.StatusCreated, t)
}

func deleteTopic(w http.ResponseWriter, r *web.Request) error {
	if err := r.NoBody(); err != nil {
		return err
	}
	if err := topicview.Delete(r.Context(), r.Caller, r.Name("topic")); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func listPartitions(w http.ResponseWriter, r *web.Request) error {
	list, err := partitions(r)
	return respond(w, list, err)
}

func (h *handlers) switchPartition(change switcher) web.Handler {
	return func(w http.ResponseWriter, r *web.Request) error {
		if err := r.NoBody("read"); err != nil {
			return err
		}
		n, err := h.apply(r, change)
		if err != nil {
			return err
		}
		p, err := topicview.GetPartition(r.Context(), r.Caller, r.Name("topic"), n)
		return respond(w, p, err)
	}
}

func getSettings(w http.ResponseWriter, r *web.Request) error {
	settings, err := topicview.GetSettings(r.Context(), r.Caller, r.Name("topic"))
	return respond(w, settings, err)
}

func changeSettings(w http.ResponseWriter, r *web.Request) error {
	var body struct {
		Settings settingValues `json:"settings"`
		DryRun   bool          `json:"dry_run"`
	}
	if err := r.OnlyParams(); err != nil {
		return err
	}
	if err := r.ReadJSON(&body, web.MaxBody); err != nil {
		return err
	}
	changes, err := body.Settings.parse()
	if err != nil {
		return err
	}
	if len(changes) == 0 {
		return web.BadRequest(`the body names no setting; send, for example, {"settings": {"retention.ms": "60000"}}`)
	}
	if err := topicview.ChangeSettings(r.Context(), r.Caller, r.Name("topic"), changes, body.DryRun); err != nil {
		return err
	}
	return getSettings(w, r)
}

func explainTopic(w http.ResponseWriter, r *web.Request) error {
	e, err := explain(r)
	return respond(w, e, err)
}
