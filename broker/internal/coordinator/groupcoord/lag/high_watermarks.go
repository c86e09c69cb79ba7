package lag

import (
	"context"
	"sync"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
)

// HighWatermarks returns the high watermark of each partition whose leader is available. It asks other leaders through
// peers, all at once. The list may have repeated and nil entries.
func HighWatermarks(
	ctx context.Context, peers cluster.Client, partitions []*replica.Partition,
) map[*replica.Partition]int64 {
	ends := make(map[*replica.Partition]int64, len(partitions))
	byLeader := make(map[int32][]*replica.Partition)
	seen := map[*replica.Partition]bool{nil: true}
	for _, p := range partitions {
		if seen[p] {
			continue
		}
		seen[p] = true
		switch l := p.Leadership(); {
		case l.IsLeader && p.Log != nil:
			ends[p] = p.Log.HighWatermark()
		case !l.IsLeader && l.Leader != replica.NoLeader:
			byLeader[l.Leader] = append(byLeader[l.Leader], p)
		}
	}
	var mu sync.Mutex
	var running sync.WaitGroup
	for id, led := range byLeader {
		running.Go(func() {
			offsets := (&remote{peers: peers, id: id}).listOffsets(ctx, led, timeLatest, readUncommitted)
			mu.Lock()
			defer mu.Unlock()
			for _, p := range led {
				if end, ok := offsets[p.ID()]; ok {
					ends[p] = end
				}
			}
		})
	}
	running.Wait()
	return ends
}
