package isrchange

import (
	"context"
	"errors"
	"slices"

	"gregor/broker/controller"
	"gregor/broker/meta"
)

// visit is a change for which the Sender reads the stored state, and what it does if that is the state that the change
// was proposed for.
type visit struct {
	change
	action action
}

type action int8

const (
	readOnly      action = iota
	writeProposal        // store the proposed ISR
	invalidate           // store the same ISR again, so that a request for the old version can no longer succeed
)

// partitionsPerWrite keeps a transaction well below ZooKeeper's limit of 1 MiB.
const partitionsPerWrite = 500

type storedState struct {
	meta.PartitionState
	version int32
	found   bool
}

func (s *Sender) visitTree(ctx context.Context, visits []visit) error {
	for chunk := range slices.Chunk(visits, partitionsPerWrite) {
		states := make([]storedState, len(chunk))
		err := controller.InParallel(len(chunk), func(i int) (err error) {
			states[i], err = s.read(ctx, chunk[i].change)
			return err
		})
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

// read returns the stored state of a partition, unless its topic is gone or has been created again.
func (s *Sender) read(ctx context.Context, c change) (stored storedState, err error) {
	data, version, err := s.config.Tree.Get(ctx, c.path())
	if err == nil {
		stored.PartitionState, err = meta.DecodePartitionState(data)
	}
	if err == nil {
		stored.version = version
		stored.found, err = s.topicExists(ctx, c)
	}
	if errors.Is(err, meta.ErrNoNode) {
		err = nil
	}
	return stored, err
}

func (s *Sender) topicExists(ctx context.Context, c change) (bool, error) {
	data, _, err := s.config.Tree.Get(ctx, meta.TopicPath(c.partition.Topic.Name))
	if err != nil {
		return false, err
	}
	node, err := meta.DecodeTopic(data)
	return err == nil && c.partition.Topic.CheckID(node.ID) == nil, err
}

// write carries out the actions in one transaction, and updates states.
func (s *Sender) write(ctx context.Context, visits []visit, states []storedState) error {
	var ops []meta.Op
	var changed []meta.TopicPartition
	for i, v := range visits {
		stored := &states[i]
		if v.action == readOnly || !stored.found || stored.version != v.PartitionEpoch ||
			stored.LeaderEpoch != v.LeaderEpoch || stored.Leader != s.config.Replicas.NodeID() {
			continue
		}
		if v.action == writeProposal {
			stored.ISR, stored.LeaderRecoveryState = v.ISR, 0
		}
		ops = append(ops, meta.SetOp(v.path(), stored.Encode(), stored.version))
		changed = append(changed, meta.TopicPartition{Topic: v.partition.Topic.Name, Partition: v.partition.Index})
		stored.version++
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
		p.SetISR(stored.LeaderEpoch, stored.version, stored.ISR)
	case stored.LeaderEpoch > c.LeaderEpoch:
		defer replicas.Locks().Lock(p.Topic.Name)()
		if l := p.Leadership(); l.IsLeader && l.Epoch < stored.LeaderEpoch {
			replicas.StopLeading(p)
		}
	}
}
