package lag

import (
	"context"
	"sync"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
	"gregor/log"
	"gregor/log/skipped"
)

// Listed is an offset that the leader of a partition has reported.
type Listed struct {
	Offset int64
	Skips  skipped.Ranges // of the whole log; not always set with a log start offset
}

// HighWatermarks returns the high watermark of each partition whose leader is available. It asks other leaders through
// peers, all at once. The list may have repeated and nil entries.
func HighWatermarks(
	ctx context.Context, peers cluster.Client, partitions []*replica.Partition,
) map[*replica.Partition]Listed {
	return askLeaders(ctx, peers, partitions, timeLatest, (*log.Log).HighWatermark)
}

// LogStarts is like HighWatermarks for the log start offsets.
func LogStarts(ctx context.Context, peers cluster.Client, partitions []*replica.Partition) map[*replica.Partition]Listed {
	return askLeaders(ctx, peers, partitions, timeEarliest, (*log.Log).StartOffset)
}

// askLeaders lists the offsets for a special timestamp. local gives the same offset of a log that this broker leads.
func askLeaders(
	ctx context.Context, peers cluster.Client, partitions []*replica.Partition, timestamp int64, local func(*log.Log) int64,
) map[*replica.Partition]Listed {
	found := make(map[*replica.Partition]Listed, len(partitions))
	byLeader := make(map[int32][]*replica.Partition)
	seen := map[*replica.Partition]bool{nil: true}
	for _, p := range partitions {
		if seen[p] {
			continue
		}
		seen[p] = true
		switch l := p.Leadership(); {
		case l.IsLeader && p.Log != nil:
			if timestamp != timeLatest || !endIsUnknown(p) {
				found[p] = Listed{local(p.Log), p.Log.Skips()}
			}
		case !l.IsLeader && l.Leader != replica.NoLeader:
			byLeader[l.Leader] = append(byLeader[l.Leader], p)
		}
	}
	var mu sync.Mutex
	var running sync.WaitGroup
	for id, led := range byLeader {
		running.Go(func() {
			offsets := (&remote{peers: peers, id: id}).listOffsets(ctx, led, timestamp, readUncommitted)
			mu.Lock()
			defer mu.Unlock()
			for _, p := range led {
				if offset, ok := offsets[p.ID()]; ok {
					found[p] = offset
				}
			}
		})
	}
	running.Wait()
	return found
}
