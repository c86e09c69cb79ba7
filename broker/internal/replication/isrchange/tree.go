package isrchange

import (
	"context"
	"errors"
	"maps"
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
)

// visit is a change for which the Sender reads the stored state, and what it does if that is the state that the change
// was proposed for.
type visit struct {
	change
	action action
	// excluded are the replicas that the action exclude takes out of the ELR.
	excluded []int32
}

type action int8

const (
	readOnly      action = iota
	writeProposal        // store the proposed ISR
	invalidate           // store the same ISR again, so that a request for the old version can no longer succeed
	exclude              // store the state without some eligible leader replicas, if it has them
)

// partitionsPerWrite keeps a transaction well below ZooKeeper's limit of 1 MiB.
const partitionsPerWrite = 500

type storedState struct {
	controller.Partition
	found bool
}

func (s *Sender) visitTree(ctx context.Context, visits []visit) error {
	for chunk := range slices.Chunk(visits, partitionsPerWrite) {
		states, err := s.read(ctx, chunk)
		if err == nil {
			err = s.write(ctx, chunk, states)
		}
		if err != nil {
			return err
		}
		for i := range states {
			s.adopt(chunk[i].change, &states[i])
		}
	}
	return nil
}

func (c change) path() string {
	return meta.PartitionStatePath(c.partition.Topic.Name, c.partition.Index)
}

// read returns the stored states of the partitions. Those of a topic that is gone or has been created again are not
// found.
func (s *Sender) read(ctx context.Context, visits []visit) ([]storedState, error) {
	states := make([]storedState, len(visits))
	err := controller.InParallel(len(visits), func(i int) (err error) {
		states[i], err = s.readState(ctx, visits[i].change)
		return err
	})
	if err != nil {
		return nil, err
	}
	// A topic's node lists all its partitions, so it is read only once. That comes last, to prove whose states they are.
	byTopic := map[*replica.Topic][]*storedState{}
	for i, v := range visits {
		byTopic[v.partition.Topic] = append(byTopic[v.partition.Topic], &states[i])
	}
	topics := slices.Collect(maps.Keys(byTopic))
	return states, controller.InParallel(len(topics), func(i int) error {
		exists, err := s.topicExists(ctx, topics[i])
		for _, stored := range byTopic[topics[i]] {
			stored.found = stored.found && exists
		}
		return err
	})
}

func (s *Sender) readState(ctx context.Context, c change) (storedState, error) {
	data, version, err := s.config.Tree.Get(ctx, c.path())
	if err != nil {
		return storedState{}, unlessMissing(err)
	}
	state, err := meta.DecodePartitionState(data)
	stored := storedState{found: err == nil}
	stored.SetState(state, version)
	return stored, err
}

func (s *Sender) topicExists(ctx context.Context, t *replica.Topic) (bool, error) {
	data, _, err := s.config.Tree.Get(ctx, meta.TopicPath(t.Name))
	if err != nil {
		return false, unlessMissing(err)
	}
	node, err := meta.DecodeTopic(data)
	return err == nil && t.CheckID(node.ID) == nil, err
}

func unlessMissing(err error) error {
	if errors.Is(err, meta.ErrNoNode) {
		return nil
	}
	return err
}

// write carries out the actions in one transaction, and updates states.
func (s *Sender) write(ctx context.Context, visits []visit, states []storedState) error {
	var ops []meta.Op
	var changed []meta.TopicPartition
	for i, v := range visits {
		stored := &states[i]
		if v.action == readOnly || !stored.found || stored.Version != v.PartitionEpoch ||
			stored.LeaderEpoch != v.LeaderEpoch || stored.Leader != s.config.Replicas.NodeID() {
			continue
		}
		switch {
		case v.action == writeProposal:
			applyProposal(stored, v.change)
		case v.action == exclude && !listsAny(stored, v.excluded):
			continue
		case v.action == exclude:
			stored.Partition = election.Disqualify(stored.Partition, v.excluded)
		}
		ops = append(ops, meta.SetOp(v.path(), stored.State().Encode(), stored.Version))
		changed = append(changed, meta.TopicPartition{Topic: v.partition.Topic.Name, Partition: v.partition.Index})
		stored.Version++
	}
	if ops == nil {
		return nil
	}
	return s.config.Tree.Multi(ctx, append(ops, meta.SequentialOp(meta.ISRChangePrefix, meta.EncodeISRChange(changed)))...)
}

// adopt applies a stored state. A broker that has been replaced stops leading, so that its clients look for the new
// leader. It starts to follow when the controller tells it to.
func (s *Sender) adopt(c change, stored *storedState) {
	p, replicas := c.partition, s.config.Replicas
	switch {
	case !stored.found:
	case stored.Leader == replicas.NodeID():
		p.SetISR(stored.LeaderEpoch, stored.Version, stored.ISR)
	case stored.LeaderEpoch > c.LeaderEpoch:
		replicas.StopLeading(p, stored.LeaderEpoch)
	}
}
