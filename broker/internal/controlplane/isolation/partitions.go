package isolation

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/liveness"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
)

// sampleSize is how many partitions a round compares with the tree.
const sampleSize = 64

// keeps reports whether this broker can still commit records of a partition, and cannot have been replaced cleanly.
func (d *Detector) keeps(p *replica.Partition) bool {
	l, found := p.Leadership(), d.current.Load()
	cause := found.cause
	if !l.IsLeader || cause == Replaced {
		return l.IsLeader && l.Epoch >= found.lost[p]
	}
	// The followers of an unregistered broker may respond and have taken over all the same. So may those that
	// were silent a moment ago.
	mayHaveTakenOver := func(id int32) bool {
		return id != l.Leader && (cause == Unregistered || slices.Contains(found.silent, id) ||
			d.config.Heartbeats.State(id) != liveness.Healthy)
	}
	return len(l.ISR) >= p.MinISR() && !slices.ContainsFunc(l.ISR, mayHaveTakenOver)
}

// missedDecisions reports whether the tree has a later leader epoch for a local replica. It reads a sample, and with
// allLeaders also each partition that this broker leads.
func (d *Detector) missedDecisions(ctx context.Context, allLeaders bool) (missed bool, lost lostLeaderships) {
	var local, read []*replica.Partition
	for _, t := range d.config.Replicas.Catalog().All() {
		for _, p := range t.Partitions() {
			if l := p.Leadership(); !l.Replicated() || l.Deleting || !p.IsLocal() {
				continue
			} else if allLeaders && l.IsLeader || p.ID() == d.missed {
				read = append(read, p)
			} else {
				local = append(local, p)
			}
		}
	}
	for i := range min(sampleSize, len(local)) {
		read = append(read, local[(d.next+i)%len(local)])
	}
	d.next += sampleSize
	later := make([]*meta.PartitionState, len(read))
	_ = controller.InParallel(len(read), func(i int) error { // what cannot be read is no evidence
		state, err := d.storedState(ctx, read[i])
		if err == nil && state.LeaderEpoch > read[i].Leadership().Epoch {
			later[i] = &state
		}
		return err
	})
	lost = lostLeaderships{}
	for i, p := range read {
		if later[i] == nil {
			continue
		}
		missed, d.missed = true, p.ID()
		if later[i].Leader != d.config.Replicas.NodeID() {
			lost[p] = later[i].LeaderEpoch
		}
	}
	return missed, lost
}

// mayHaveDeletedTopics reports whether the catalog may have topics that were deleted during the cut. Without another
// broker that responds there is nothing to wait for.
func (d *Detector) mayHaveDeletedTopics(ctx context.Context, v view) bool {
	if !d.reachesTree(ctx) {
		const roundsForTree = 20 // ZooKeeper may be down for all brokers, which then keep serving
		return d.behind < roundsForTree && slices.ContainsFunc(v.peers, func(p peer) bool { return p.reach != nil })
	}
	topics := d.config.Replicas.Catalog().All()
	var deleted atomic.Bool
	_ = controller.InParallel(len(topics), func(i int) error { // what cannot be read is no evidence
		ctx, cancel := context.WithTimeout(ctx, treeTimeout)
		defer cancel()
		data, _, err := d.config.Tree.Get(ctx, meta.TopicPath(topics[i].Name))
		if isDeleted(topics[i].ID, data, err) {
			deleted.Store(true)
		}
		return ctx.Err()
	})
	return deleted.Load()
}

// isDeleted reports whether the result of reading a topic's node shows that the topic with this id is gone.
func isDeleted(id [16]byte, data []byte, err error) bool {
	if err != nil {
		return errors.Is(err, meta.ErrNoNode)
	}
	var none [16]byte
	stored, err := meta.DecodeTopic(data)
	return err == nil && id != none && stored.ID != none && stored.ID != id
}

// storedState returns the zero state for a partition that has been deleted.
func (d *Detector) storedState(ctx context.Context, p *replica.Partition) (meta.PartitionState, error) {
	ctx, cancel := context.WithTimeout(ctx, treeTimeout)
	defer cancel()
	data, _, err := d.config.Tree.Get(ctx, meta.PartitionStatePath(p.Topic.Name, p.Index))
	if err != nil {
		return meta.PartitionState{}, ctx.Err()
	}
	return meta.DecodePartitionState(data)
}
