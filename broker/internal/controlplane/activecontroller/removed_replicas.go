package activecontroller

import (
	"maps"
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/replica"
	"gregor/log/logdir"
)

// A replica that has left its partition's assignment is deleted. If its broker is away, the controller asks when it is
// back. The next controller does not know of it, so a gregor also looks for such replicas itself (package membership).

// replicaID names a replica within its topic.
type replicaID struct{ partition, broker int32 }

// noteRemovedReplicas remembers the replicas that the catalog still has and the stored topic has lost.
func (t *term) noteRemovedReplicas(stored *controller.Topic) {
	known := t.catalog.ByName(stored.Name)
	if known == nil || !replica.SameID(known.ID, stored.ID) {
		return
	}
	for n, p := range known.Partitions()[:min(len(known.Partitions()), len(stored.Partitions))] {
		if stored.Partitions[n].LeaderEpoch < p.Leadership().Epoch {
			continue // the metadata has gone back
		}
		for _, id := range p.Leadership().Replicas {
			if election.Removed(stored.Partitions[n], id) {
				t.noteRemoved(stored.Name, replicaID{int32(n), id})
			}
		}
	}
}

func (t *term) noteRemoved(name string, r replicaID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.removed[name] == nil {
		t.removed[name] = map[replicaID]bool{}
	}
	t.removed[name][r] = true
}

// deleteRemovedReplicas asks the live brokers to delete their removed replicas of topics. The caller holds the topics'
// locks and has announced their new states, whose leader epochs the requests carry.
func (t *term) deleteRemovedReplicas(names []string) {
	var local []replica.Stop
	for _, name := range names {
		byBroker := map[int32][]int32{}
		for r := range t.removed[name] {
			id := logdir.TopicPartition{Topic: name, Partition: r.partition}
			switch p, _ := t.lookUp(id, nil); {
			case slices.Contains(p.state.Replicas, r.broker): // it has been assigned again
				t.forgetRemoved(name, r)
			case r.broker == t.nodeID:
				local = append(local, replica.Stop{TopicPartition: id, Epoch: replica.NoEpoch, Delete: true})
				t.forgetRemoved(name, r)
			default:
				byBroker[r.broker] = append(byBroker[r.broker], r.partition)
			}
		}
		for broker, partitions := range byBroker {
			t.deleteRemote(name, partitions, broker)
		}
	}
	for i, err := range t.replicas.StopReplicas(local) {
		if err != nil {
			t.logger.Error("a removed replica stays on this broker until it has room or starts again",
				"topic", local[i].Topic, "partition", local[i].Partition, "error", err)
		}
	}
}

func (t *term) deleteRemote(name string, partitions []int32, broker int32) {
	t.announcer.Stop(name, partitions, []int32{broker}, true, func(r peers.Stopped) {
		if r.Err != nil || r.Code != 0 {
			return // it is asked again when it is back
		}
		t.post(func() {
			for _, p := range r.Partitions {
				if p.Code == 0 {
					t.forgetRemoved(name, replicaID{p.Partition, broker})
				}
			}
		})
	})
}

func (t *term) forgetRemoved(name string, r replicaID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if delete(t.removed[name], r); len(t.removed[name]) == 0 {
		delete(t.removed, name)
	}
}

// retryRemovals adds the topics to the backlog that have removed replicas on live brokers.
func (t *term) retryRemovals() {
	live := t.live.Load()
	for name, replicas := range t.removed {
		if slices.ContainsFunc(slices.Collect(maps.Keys(replicas)), func(r replicaID) bool { return live.IsLive(r.broker) }) {
			t.addToBacklog(name)
			t.events.Notify(backlogEvent)
		}
	}
}
