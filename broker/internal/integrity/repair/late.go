package repair

import (
	"context"
	"maps"
	"slices"

	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/replica"
	"gregor/log/logdir"
)

// A replica that could not be opened at the start stays suspended until its log is there. It is then examined as
// Prepare would have, because it may be an old copy or lack records.

// admitLate examines the replicas that have become available, and resumes those that may be used.
func (r *Repairer) admitLate(ctx context.Context) error {
	arrived := r.arrived()
	if len(arrived) == 0 {
		return nil
	}
	if err := r.config.Replicas.RemoveDeletedTopics(ctx); err != nil {
		return err
	}
	replicas, err := r.readReplicas(ctx)
	if err != nil {
		return err
	}
	replicas = slices.DeleteFunc(replicas, func(one local) bool {
		late := arrived[one.id]
		delete(arrived, one.id)
		// A leader's state is not changed behind the controller, which is about to learn that the replica is offline.
		return !late || one.state.Leader == r.nodeID
	})
	for id := range arrived { // they are no longer replicated, or no longer on this broker
		r.resume(id)
	}
	if len(replicas) == 0 {
		return nil
	}
	brokers, err := r.config.Metadata.Brokers(ctx)
	if err != nil {
		return err
	}
	delete(brokers, r.nodeID)
	for chunk := range slices.Chunk(replicas, statesPerWrite) {
		if err := r.writeStates(ctx, chunk, slices.Collect(maps.Keys(brokers))); err != nil {
			return err
		}
	}
	if err := r.runs.begin(ctx); err != nil {
		return err
	}
	r.reportOutdated(replicas)
	r.watchStarts(replicas)
	for _, one := range replicas {
		if one.faulty == nil || r.settle(one) {
			r.resume(one.id)
		}
	}
	return nil
}

// arrived returns the replicas that are no longer unavailable. It resumes those whose topics have been deleted.
func (r *Repairer) arrived() map[logdir.TopicPartition]bool {
	arrived := map[logdir.TopicPartition]bool{}
	for id, l := range r.suspended {
		if l.kind != unavailable {
			continue
		}
		if p := r.find(id.Topic, id.Partition); p == nil || !replica.SameID(p.Topic.ID, l.topicID) {
			r.resume(id)
		} else if now := r.findFaulty(id, l.topicID); now == nil || now.kind != unavailable {
			arrived[id] = true
			if dir, found := r.config.Dirs.Get(id); found {
				r.runs.examineOpened(dir)
			}
		}
	}
	return arrived
}

func (r *Repairer) resume(id logdir.TopicPartition) {
	defer r.config.Replicas.Locks().Lock(id.Topic)()
	delete(r.suspended, id)
	r.config.Replicas.Resume(id)
}

// examineOpened completes the evidence of a log that was not open when its directory was examined.
func (r *runs) examineOpened(p *logdir.Partition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.evidence[p.ID()] == election.Unproven && slices.Contains(r.discarded[p.ID().String()], lastRecordEpoch(p.Log())) {
		r.evidence[p.ID()] = election.Lost
	}
}
