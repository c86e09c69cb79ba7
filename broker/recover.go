package broker

import (
	"context"
	"io"

	"gregor/broker/internal/offline"
)

// Recover makes a stopped node the only voter of a cluster whose majority is lost for good (gregor cluster recover).
// It writes to out what may be lost and calls confirm. If that returns an error, so does Recover, and nothing changes.
func (m *MetadataTools) Recover(ctx context.Context, out io.Writer, confirm func() error) error {
	return offline.Tools(*m).Recover(ctx, out, confirm)
}
