package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
	"gregor/internal/protocol/topickey"
)

// cut is the ends of all logs at one consistent moment, with the metadata.
type cut struct {
	id           int64
	began, taken time.Time
	tree         Tree
	version      int32 // of NumberNode
	committing   []int64
	// originals are the topics that are no mirrors. A mirror gives up records when its source does.
	originals map[string]meta.TopicNode
	// Each partition of the backup is in positions, or in behind with the reason, or in both.
	positions map[Partition]position
	behind    map[Partition]error

	reported     map[Partition]position
	coordinators map[int32]int32 // leader epochs in __transaction_state
	brokers      []int32
	silent       []relay.Unreachable
}

// readCut takes the brokers that answer through the stages.
func readCut(ctx context.Context, caller relay.Caller, now time.Time) (*cut, error) {
	c := &cut{
		id: rand.Int64(), began: now, positions: map[Partition]position{}, behind: map[Partition]error{},
		reported: map[Partition]position{}, coordinators: map[int32]int32{}, originals: map[string]meta.TopicNode{},
	}
	alive, silent, err := relay.AskAll(ctx, caller, cutQuestion, cutRequest{Stage: ping})
	c.silent = silent
	for _, reply := range alive {
		c.brokers = append(c.brokers, reply.Broker)
	}
	for s := pause; s < readSchemas && err == nil; s++ {
		err = c.ask(ctx, caller, s)
	}
	resumed := c.ask(ctx, caller, readSchemas) // also after an error
	return c, cmp.Or(err, resumed)
}

func (c *cut) ask(ctx context.Context, caller relay.Caller, s stage) error {
	replies, silent, err := relay.AskEach(ctx, caller, c.brokers, cutQuestion,
		func(int32) cutRequest { return cutRequest{c.id, s} })
	if len(silent) > 0 {
		return silent[0]
	}
	for _, reply := range replies {
		c.committing = append(c.committing, reply.Value.Committing...)
		for n, epoch := range reply.Value.Epochs {
			if _, twice := c.coordinators[n]; twice {
				return fmt.Errorf("%s-%d is changing its leader", systemtopic.Transactions, n)
			}
			c.coordinators[n] = epoch
		}
		for _, at := range reply.Value.Positions {
			if at.LeaderEpoch >= c.reported[at.Partition].LeaderEpoch {
				at.broker = reply.Broker
				c.reported[at.Partition] = at
			}
		}
	}
	slices.Sort(c.committing)
	return err
}

// confirm compares the reports with the tree, which was read after them. That exposes a leader that had been replaced
// without knowing it. known is what the backup has so far.
func (c *cut) confirm(known Logs, clustered bool) error {
	topics, err := c.tree.Topics()
	if err != nil {
		return err
	}
	for name, node := range topics {
		if _, ok := stageOf(name); !ok && name != systemtopic.Transactions {
			continue
		}
		keys, err := c.tree.Config(meta.TopicConfigPath(name))
		if err != nil {
			return err
		}
		if keys[topickey.Mirror] == "" {
			c.originals[name] = node
		}
		id, excluded := controller.FormatID(node.ID), OptedOut(name, keys)
		for n := range int32(len(node.Replicas)) {
			state := meta.PartitionState{Leader: c.brokers[0]}
			if data := c.tree[meta.PartitionStatePath(name, n)]; clustered && len(data) > 0 {
				if state, err = meta.DecodePartitionState(data); err != nil {
					return fmt.Errorf("the state of %s-%d: %w", name, n, err)
				}
			}
			c.confirmPartition(Partition{name, id, n}, state, excluded, known)
		}
	}
	return nil
}

// OptedOut reports whether the keys of a topic keep its records out of the continuous backup.
func OptedOut(topic string, keys map[string]string) bool {
	return systemtopic.Named(topic) == nil && strings.EqualFold(strings.TrimSpace(keys[topickey.BackupEnable]), "false")
}

func (c *cut) confirmPartition(p Partition, state meta.PartitionState, excluded bool, known Logs) {
	at, reported := c.reported[p]
	old, existed := known[p]
	if p.Topic == systemtopic.Transactions {
		if epoch, paused := c.coordinators[p.Index]; !paused || epoch < state.LeaderEpoch {
			c.behind[p] = c.whyMissing(state)
		}
		return
	}
	usable := reported && at.LeaderEpoch >= state.LeaderEpoch && at.Unavailable == ""
	switch {
	case excluded:
		if !usable {
			at = position{Partition: p, Bounds: old.Bounds}
		}
		if at.Tiered {
			at.Excluded, at.To = true, at.From
			c.positions[p] = at
		}
	case usable:
		c.positions[p] = at
	case at.Unavailable != "":
		c.behind[p] = errors.New(at.Unavailable)
	case !existed && state.LeaderEpoch == 0 && slices.Contains(c.brokers, state.Leader):
		// Its first leader had not heard of it yet, so it was empty.
	default:
		c.behind[p] = c.whyMissing(state)
	}
}

func (c *cut) whyMissing(state meta.PartitionState) error {
	for _, silent := range c.silent {
		switch {
		case silent.Broker != state.Leader:
		case silent.Unsupported:
			return errNoBucket(silent.Broker)
		default:
			return silent
		}
	}
	if !slices.Contains(c.brokers, state.Leader) {
		return errors.New("it has no leader")
	}
	return fmt.Errorf("broker %d is not ready to lead it", state.Leader)
}

// err is nil if no partition is behind.
func (c *cut) err() error {
	if len(c.behind) == 0 {
		return nil
	}
	first := sortedPartitions(c.behind)[0]
	return fmt.Errorf("the backup is behind in %s, such as %s: %w", prose.Count(len(c.behind), "partition"), first,
		c.behind[first])
}
