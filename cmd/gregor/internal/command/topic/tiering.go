package topic

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/command/configs"
)

// tiering is what a topic has in the remote store.
type tiering struct {
	Remote json.RawMessage `json:"remote,omitempty"`
	text   string
}

// loadTiering returns the zero value for a topic that is not tiered, and for Apache Kafka.
func loadTiering(ctx context.Context, s *admin.Session, topic string, settings []configs.Setting) tiering {
	if !slices.ContainsFunc(settings, func(c configs.Setting) bool {
		return c.Key == "remote.storage.enable" && c.Value != nil && *c.Value == "true"
	}) {
		return tiering{}
	}
	var answer struct {
		Text string `json:"text"`
	}
	raw, err := question.Ask(ctx, s, "topics.tiering", map[string]string{"name": topic}, &answer)
	if err != nil && !errors.Is(err, question.ErrNotGregor) {
		s.Warnf("the size in the remote store is unknown: %v", s.Connection.Explain(err))
	}
	return tiering{raw, answer.Text}
}
