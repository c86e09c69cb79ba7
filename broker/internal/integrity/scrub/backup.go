package scrub

import (
	"context"
	"errors"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/log"
)

const (
	// fromBackup stands for the backup where the source of a repair is a broker's id.
	fromBackup = -1
	// backupRetry is far above lastRetry, because each attempt reads the indexes of the backup.
	backupRetry = 10 * time.Minute
)

// patch repairs damage from another replica, or else from the backup, and returns the source. It tells the log if no
// repair will come. That is never certain with other replicas, one of which may be down or may be restored.
func (s *Scrubber) patch(ctx context.Context, p *replica.Partition, d log.Damage) (source int32, err error) {
	source, err = s.patchFromReplicas(ctx, p, d)
	alone := errors.Is(err, errAlone)
	if (!alone && !errors.Is(err, errNoCopy)) || s.ReadBackup == nil || d.End-d.Pos > maxPatchBytes {
		d.Segment.SetBeyondRepair(alone)
		return source, err
	}
	known := s.known(d.Segment)
	// The first retries are made too, since the store may have failed only briefly.
	due := known == nil || time.Since(known.since)%backupRetry < lastRetry
	if !due {
		return source, err
	}
	batches, failed := s.ReadBackup(ctx, p, d)
	if failed == nil {
		failed = p.Log.Patch(d, batches)
	}
	if failed == nil {
		return fromBackup, nil
	}
	d.Segment.SetBeyondRepair(alone && errors.Is(failed, log.ErrOtherBatches)) // a store that fails may come back
	s.logger.Debug("the backup cannot repair damaged records", "partition", p.ID().String(), "error", failed)
	return source, err
}
