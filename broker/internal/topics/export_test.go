package topics

import (
	"context"
	"log/slog"

	"gregor/broker/internal/replica"
)

func (a *Admin) Delete(ctx context.Context, t *replica.Topic) error {
	return a.delete(ctx, []*replica.Topic{t}, slog.Attr{})
}
