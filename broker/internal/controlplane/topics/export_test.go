package topics

import (
	"context"
	"log/slog"

	"gregor/broker/internal/replication/replica"
)

func (a *Admin) Delete(ctx context.Context, t *replica.Topic) error {
	return a.delete(ctx, []*replica.Topic{t}, slog.Attr{})
}
