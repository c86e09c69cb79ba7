package isolation

import (
	"context"
	"slices"
	"sync/atomic"

	"gregor/broker/controller"
	"gregor/broker/internal/replication/liveness"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/meta"
)

// sampleSize is how many partitions a round compares with the tree.
const sampleSize = 64

// keeps reports whether this broker can still commit records of a partition, and cannot have been replaced cleanly.
func (d *Detector) keeps(p *replica.Partition) bool {
	l, cause := p.Leadership(), d.current.Load().cause
	if !l.IsLeader || cause == Replaced { // missedDecisions gives up those that others lead
		return l.IsLeader
	}
	// The followers of an unregistered broker may respond and have taken over all the same.
	mayHaveTakenOver := func(id int32) bool {
		return id != l.Leader && (cause == Unregistered || d.config.Heartbeats.State(id) != liveness.Healthy)
	}
	return len(l.ISR) >= p.MinISR() && !slices.ContainsFunc(l.ISR, mayHaveTakenOver)
}

// missedDecisions reports whether the tree has a later leader epoch for a local replica. It reads a sample, and with
// resign also each partition that this broker leads, which it then gives up if it has been replaced.
func (d *Detector) missedDecisions(ctx context.Context, resign bool) bool {
	var local, read []*replica.Partition
	for _, t := range d.config.Replicas.Catalog().All() {
		for _, p := range t.Partitions() {
			if l := p.Leadership(); !l.Replicated() || l.Deleting || !p.IsLocal() {
				continue
			} else if resign && l.IsLeader || p.ID() == d.missed {
				read = append(read, p)
			} else {
				local = append(local, p)
			}
		}
	}
	for i := range min(sampleSize, len(local)) {
		read = append(read, local[(d.next+i)%len(local)])
	}
	var missed atomic.Pointer[replica.Partition]
	_ = controller.InParallel(len(read), func(i int) error { // what cannot be read is no evidence
		p := read[i]
		stored, err := d.storedState(ctx, p)
		if err != nil || stored.LeaderEpoch <= p.Leadership().Epoch {
			return err
		}
		missed.Store(p)
		if resign && stored.Leader != d.config.Replicas.NodeID() {
			d.config.Replicas.StopLeading(p, stored.LeaderEpoch)
		}
		return nil
	})
	if d.next += sampleSize; missed.Load() == nil {
		return false
	}
	d.missed = missed.Load().ID()
	return true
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
