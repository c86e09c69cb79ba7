package topics

import (
	"context"
	"log/slog"

	"gregor/broker/internal/replication/replica"
)

// Only tests use this file. They run in packages of their own, so it cannot be an export_test.go.

// Delete deletes a topic that the caller has looked up, however long ago.
func (a *Admin) Delete(ctx context.Context, t *replica.Topic) error {
	return a.delete(ctx, []*replica.Topic{t}, slog.Attr{})
}
