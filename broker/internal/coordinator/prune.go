package coordinator

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
)

// PruneBelow moves the log start up to start, from where the caller has appended all live state again. It first waits
// until those records are committed and synced. Followers adopt the new start. A crash may lose it, so a replay must
// give the same state with or without the older records.
func (l *Log) PruneBelow(ctx context.Context, start int64) error {
	stored := l.Partition.Log
	// A rewrite leaves out what has a tombstone in flight, so those must be committed too. This also fails if the
	// leadership has ended, in which case the caller may have found the state unloaded.
	if !l.AwaitCommitted(stored.EndOffset(), func() bool { return ctx.Err() != nil }) {
		return cmp.Or[error](stored.Err(), kerr.NotCoordinator)
	}
	if err := stored.Flush(); err != nil { // flush.messages may be above 1
		return err
	}
	defer stored.WakeAll() // fetch sessions pass the new start on
	return stored.AdvanceStart(start)
}
