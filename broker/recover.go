package broker

import (
	"context"
	"io"

	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/offline/unblock"
)

// Recover makes a stopped node the only voter of a cluster whose majority is lost for good (gregor cluster recover).
// It writes to out what may be lost and calls confirm. If that returns an error, so does Recover, and nothing changes.
func (m *MetadataTools) Recover(ctx context.Context, out io.Writer, confirm func() error) error {
	return m.tools().Recover(ctx, out, confirm)
}

// OpenForRepair locks the directories of a stopped node for gregor repair. The caller must close the result.
func (m *MetadataTools) OpenForRepair() (*unblock.Node, error) {
	return m.tools().OpenForRepair()
}

// RestoreOptions has the flags of gregor backup restore as the fields At, Force, ReadOnly, AcceptMissing,
// IgnoreLogStart, NoRetention and NodeIDs, and the optional functions Progress and Waiting. The zero value is the most
// careful.
type RestoreOptions = restore.Options

// Restore fills an empty data directory from the bucket that gregor.remote.url names, and takes that bucket over
// (gregor backup restore). It writes to out what it would restore and calls confirm. If that returns an error, so does
// Restore, and nothing changes. After an interruption, call it again.
func (m *MetadataTools) Restore(ctx context.Context, options RestoreOptions, out io.Writer, confirm func() error) error {
	return m.tools().Restore(ctx, options, out, confirm)
}
