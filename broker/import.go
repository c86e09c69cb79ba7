package broker

import (
	"context"
	"io"

	"gregor/broker/internal/offline/adopt"
	"gregor/broker/internal/offline/bootstrap"
	"gregor/internal/config"
	"gregor/log/vfs"
)

// Import describes the data directories of a stopped Apache Kafka, and how to take them over.
type Import struct {
	// Dirs are Kafka's log.dirs, the first of which gets the metadata.
	Dirs []string
	// Configs has the topics' configurations, as gregor data import --configs takes them; nil for none.
	Configs io.Reader
	// Settings is Kafka's static broker configuration, nil if it is not known. Topics inherit their retention from it.
	Settings []config.Layer
	// DryRun only looks. Quick does not read every segment. AllowMissing begins partitions that are not there empty.
	DryRun, Quick, AllowMissing bool
	// NodeID is the broker's id where the directories have none; -1 is 0.
	NodeID int32
	// FS is the file system, nil for the real one.
	FS vfs.FS
	// Progress, if not nil, is told how many bytes of the segments have been checked.
	Progress func(done, total int64)
}

// ImportPlan is what an import has found in the directories of Kafka.
type ImportPlan = adopt.Plan

// BlockedError lists what is in the way of an import.
type BlockedError = adopt.BlockedError

// ErrImported reports an import into directories that already have gregor's metadata.
var ErrImported = bootstrap.ErrImported

// ImportKafka inspects the directories and, unless it finds a problem, writes their topics to the metadata in the first
// of them. The plan describes what was found, and is also returned with an error that is a *BlockedError.
func ImportKafka(ctx context.Context, i Import) (*ImportPlan, error) {
	return bootstrap.ImportKafka(ctx, bootstrap.Import(i))
}
