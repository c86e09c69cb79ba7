package lag

import (
	"context"

	"gregor/broker/internal/replication/replica"
	"gregor/log"
	"gregor/log/batch"
)

// local is this broker as a leader.
type local struct{}

func (local) bounds(_ context.Context, partitions []*replica.Partition) map[*replica.Partition]bounds {
	all := make(map[*replica.Partition]bounds, len(partitions))
	for _, p := range partitions {
		if p.Log != nil {
			all[p] = bounds{p.Log.StartOffset(), p.Log.LastStable()}
		}
	}
	return all
}

func (local) header(_ context.Context, at Position) ([]byte, error) {
	slice, err := at.Partition.Log.Read(at.Offset, batch.HeaderSize, log.ToHighWatermark, false)
	defer slice.Release()
	if err != nil || slice.Size == 0 {
		return nil, err
	}
	raw := make([]byte, slice.Size)
	_, err = slice.File.ReadAt(raw, slice.Pos)
	return raw, err
}
