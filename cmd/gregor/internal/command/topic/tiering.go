package topic

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/internal/protocol"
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
	var answer *protocol.Tiering
	raw, err := question.Ask(ctx, s, protocol.DescribeTiering, protocol.Subject{Name: topic}, &answer)
	if err != nil && !errors.Is(err, question.ErrNotGregor) {
		s.Warnf("the size in the remote store is unknown: %v", s.Connection.Explain(err))
	}
	if answer == nil {
		return tiering{Remote: raw}
	}
	return tiering{raw, answer.Text}
}
