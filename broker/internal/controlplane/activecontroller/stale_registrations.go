package activecontroller

import (
	"context"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/liveness"
	"gregor/internal/limits/backoff"
)

// A registration outlasts its process, and a controller that has just restarted has had no heartbeat yet. After a power
// cut, a node that stays down would thus pass for the only healthy member of an ISR, and the members that have
// restarted would be removed in its favour. For such partitions it counts as offline until it accepts a connection.

// probeTimeout limits an attempt to connect to a broker, and is the pause before the next.
const probeTimeout = time.Second

// staleFor returns the brokers that must not be relied on for a partition.
func (t *term) staleFor(p controller.Partition) (ids []int32) {
	live := t.live.Load()
	for _, id := range p.ISR {
		epoch, stale := t.stale.Load(id)
		if stale && isRegistered(live, id, epoch.(int64)) && hasRestartedMember(p, live) {
			ids = append(ids, id)
		}
	}
	return ids
}

func hasRestartedMember(p controller.Partition, live *cluster.Snapshot) bool {
	return len(p.ISR) > 1 && slices.ContainsFunc(p.ISR, func(id int32) bool {
		return !live.IsLive(id) || slices.Contains(p.Unverified, id)
	})
}

// findStale probes the brokers that share an ISR with one that has restarted.
func (t *term) findStale(ctx context.Context, stored []controller.Topic) {
	live := t.live.Load()
	doubted := map[int32]bool{}
	for i := range stored {
		for _, p := range stored[i].Partitions {
			if hasRestartedMember(p, live) {
				for _, id := range p.ISR {
					doubted[id] = true
				}
			}
		}
	}
	var probes sync.WaitGroup
	for _, b := range live.Brokers {
		if !doubted[b.ID] || b.ID == t.nodeID {
			continue
		}
		probes.Go(func() {
			if !t.listens(ctx, b) {
				t.stale.Store(b.ID, b.Epoch)
				t.running.Go(func() { t.awaitListener(b) })
			}
		})
	}
	probes.Wait()
}

// awaitListener probes a stale registration until it ends or its broker turns out to run.
func (t *term) awaitListener(b cluster.Broker) {
	for backoff.Sleep(t.ctx, probeTimeout) == nil && isRegistered(t.live.Load(), b.ID, b.Epoch) {
		if t.listens(t.ctx, b) {
			t.stale.Delete(b.ID)
			t.Recheck()
			return
		}
	}
}

func (t *term) listens(ctx context.Context, b cluster.Broker) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return liveness.Listens(ctx, t.dialer, b.Node.Endpoints)
}
