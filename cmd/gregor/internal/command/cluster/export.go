package cluster

import (
	"context"

	"gregor/cmd/gregor/internal/client/admin"
)

// Status returns what gregor cluster status prints as JSON, for gregor cluster debug bundle.
func Status(ctx context.Context, s *admin.Session) (any, error) { return readStatus(ctx, s) }
