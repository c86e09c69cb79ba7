package controller

import (
	"context"
	"fmt"
	"slices"

	"gregor/internal/invariants"
	"gregor/internal/meta"
)

// ElectLeaders gives each partition the leader that it should have while only the given brokers live, changes the given topics accordingly and returns
// what changed. A partition keeps a leader that lives. Else the first live replica that is in sync leads, or nobody. Lost says which replicas of a partition live
// brokers cannot use, nil for none. These and the dead leave the in-sync replicas of a partition that is led, whose producers would wait for them; without a
// leader all stay, so that the next is one of them. Each change begins a new leader epoch.
func (c *Controller) ElectLeaders(ctx context.Context, topics []Topic, live []int32, lost func(t *Topic, n int32) []int32) ([]Change, error) {
	if lost == nil {
		lost = func(*Topic, int32) []int32 { return nil }
	}
	var changes []Change
	var ops []meta.Op
	for i := range topics {
		t := &topics[i]
		change := Change{Topic: t}
		for n := range t.Partitions {
			next, ok := c.elected(&t.Partitions[n], live, lost(t, int32(n)))
			if !ok {
				continue
			}
			if invariants.Enabled {
				t.assertElection(n, &next)
			}
			ops = append(ops, meta.SetOp(meta.PartitionStatePath(t.Name, int32(n)), c.encodeState(&next), t.Partitions[n].Version))
			change.Partitions = append(change.Partitions, int32(n))
		}
		if change.Partitions != nil {
			changes = append(changes, change)
		}
	}
	if len(ops) == 0 {
		return nil, nil
	}
	if err := c.multi(ctx, ops...); err != nil {
		return nil, fmt.Errorf("changing the leaders of %d partitions: %w", len(ops), err)
	}
	for i := range changes {
		for _, n := range changes[i].Partitions {
			p := &changes[i].Topic.Partitions[n]
			*p, _ = c.elected(p, live, lost(changes[i].Topic, n))
			p.Version, p.ControllerEpoch = p.Version+1, c.Epoch()
		}
	}
	return changes, nil
}

// follows says whether a replica can stay in sync with a leader: this broker follows nobody, and nobody follows it (MaxReplication). An Apache Kafka had them in
// sync, or a tool made the topic. Without a leader each of them may become that.
func (c *Controller) follows(id, leader int32) bool {
	return id == leader || c.conf.MaxReplication != 1 || id != c.conf.BrokerID && leader != c.conf.BrokerID
}

// Change is some partitions of a topic that have changed.
type Change struct {
	Topic      *Topic
	Partitions []int32
}

// elected is a partition with its next leader and in-sync replicas; ok is false when those are what it has.
func (c *Controller) elected(p *Partition, live, lost []int32) (next Partition, ok bool) {
	if p.LeaderEpoch < 0 {
		return *p, false
	}
	next = *p
	usable := func(id int32) bool { return slices.Contains(live, id) && !slices.Contains(lost, id) }
	if !usable(p.Leader) || !slices.Contains(p.Replicas, p.Leader) {
		next.Leader = firstOf(p.Replicas, func(id int32) bool { return usable(id) && slices.Contains(p.ISR, id) })
		if next.Leader == p.Leader {
			return *p, false // nobody still
		}
	}
	if next.Leader >= 0 {
		next.ISR = slices.DeleteFunc(slices.Clone(p.ISR), func(id int32) bool { return !usable(id) || !c.follows(id, next.Leader) })
	}
	next.ELR, next.LastKnownELR, next.Unverified = nil, nil, nil // a broker without a cluster commits records whatever the ISR
	if next.Leader == p.Leader && len(next.ISR) == len(p.ISR) && len(p.ELR) == 0 {
		return *p, false
	}
	next.LeaderEpoch++
	return next, true
}

// firstOf is the first id that f takes, -1 for none.
func firstOf(ids []int32, f func(id int32) bool) int32 {
	if i := slices.IndexFunc(ids, f); i >= 0 {
		return ids[i]
	}
	return -1
}
