package topicweb

import (
	"net/http"

	"gregor/broker/internal/operate/console/settingsweb"
	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/inspect/topicview"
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

func createTopic(w http.ResponseWriter, r *web.Request) error {
	var body struct {
		Name       string             `json:"name"`
		Partitions *int32             `json:"partitions"`
		Replicas   *int16             `json:"replication_factor"`
		Settings   settingsweb.Values `json:"settings"`
		DryRun     bool               `json:"dry_run"`
	}
	if err := r.OnlyParams(); err != nil {
		return err
	}
	if err := r.ReadJSON(&body, web.MaxBody); err != nil {
		return err
	}
	values, err := body.Settings.Parse()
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
	if t, err = create(r, t, body.DryRun); err != nil || body.DryRun {
		return respond(w, t, err)
	}
	w.Header().Set("Location", web.API+ui.TopicURL(t.Name))
	return web.JSON(w, http.StatusCreated, t)
}

func deleteTopic(w http.ResponseWriter, r *web.Request) error {
	if err := r.NoBody(); err != nil {
		return err
	}
	if err := remove(r); err != nil {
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

func explainTopic(w http.ResponseWriter, r *web.Request) error {
	e, err := explain(r)
	return respond(w, e, err)
}
