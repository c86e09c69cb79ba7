package inventory

import (
	"context"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/client/position"
)

// Select looks up a topic and returns the partitions that lists name, as [position.Partitions] does.
func Select(ctx context.Context, s *admin.Session, topic string, lists ...string) ([]int32, error) {
	detail, err := connect.Topic(ctx, s.Admin, topic)
	if err != nil {
		return nil, err
	}
	return position.Partitions(detail, lists...)
}
