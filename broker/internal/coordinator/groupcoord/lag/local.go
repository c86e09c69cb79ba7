package lag

import (
	"context"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/wholelog"
	"gregor/log"
	"gregor/log/batch"
)

// loadTime is how long a header from tiered storage is waited for. If it takes longer, the next measurement finds it.
const loadTime = 200 * time.Millisecond

// local is this broker as a leader.
type local struct{ limit log.ReadLimit }

func (l local) bounds(_ context.Context, partitions []*replica.Partition) map[*replica.Partition]bounds {
	all := make(map[*replica.Partition]bounds, len(partitions))
	for _, p := range partitions {
		if p.Log != nil && !endIsUnknown(p) {
			all[p] = bounds{p.Log.StartOffset(), p.Log.Readable(l.limit), p.Log.Skips()}
		}
	}
	return all
}

// endIsUnknown reports whether a log has failed before its high watermark passed the records that it began with, as
// when the first sync after a crash fails. A lag would then be too low. Other brokers get an error from ListOffsets.
func endIsUnknown(p *replica.Partition) bool { return p.Log.Err() != nil && p.EndIsUnconfirmed() }

func (local) header(ctx context.Context, at Position) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, loadTime)
	defer cancel()
	slice, err := wholelog.Waiting(ctx, at.Partition).Fetch(log.FetchRequest{
		Offset: at.Offset, MaxBytes: batch.HeaderSize, Limit: log.ToHighWatermark,
	})
	defer slice.Release()
	if err != nil || slice.Size == 0 {
		return nil, err
	}
	raw := make([]byte, slice.Size)
	_, err = slice.File.ReadAt(raw, slice.Pos)
	return raw, err
}
