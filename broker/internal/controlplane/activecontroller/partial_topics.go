package activecontroller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/invariants"
	"gregor/internal/meta"
)

// A topic's node lists all its partitions, so a change of one ISR does without it. The assignment comes from the
// catalog, which has the current one if it has the stored leader epoch: the controller raises the epoch with every new
// assignment, and applies both together under the topic's lock.

// partialTopic is a stored topic with only some of its partitions.
type partialTopic struct {
	controller.Topic // without Partitions
	states           map[int32]*controller.Partition
}

func newPartialTopic(name string, id [16]byte, config map[string]string) *partialTopic {
	return &partialTopic{controller.Topic{Name: name, ID: id, Config: config}, map[int32]*controller.Partition{}}
}

// readPartitions reads the named partitions of topics whose locks the caller holds. It leaves out what does not exist,
// and reads a whole topic only if the catalog is behind.
func (t *term) readPartitions(ctx context.Context, names []string, named map[string][]int32) ([]*partialTopic, error) {
	stored, outdated, err := t.readStates(ctx, names, named)
	if err != nil || len(outdated) == 0 {
		return stored, err
	}
	whole, err := t.control.LoadTopics(ctx, outdated...)
	for i := range whole {
		topic := newPartialTopic(whole[i].Name, whole[i].ID, whole[i].Config)
		for _, n := range named[topic.Name] {
			if n >= 0 && int(n) < len(whole[i].Partitions) {
				topic.states[n] = &whole[i].Partitions[n]
			}
		}
		stored = append(stored, topic)
	}
	return stored, err
}

// readStates is readPartitions for the topics of which the catalog has the current assignments. It returns the names of
// the others.
func (t *term) readStates(
	ctx context.Context, names []string, named map[string][]int32,
) (stored []*partialTopic, outdated []string, err error) {
	// This reads no topic, but waits for the outcome of writes that have timed out.
	if _, err := t.control.LoadTopics(ctx); err != nil {
		return nil, nil, err
	}
	topics, behind := make([]*partialTopic, len(names)), make([]atomic.Bool, len(names))
	var reads []func() error
	for i, name := range names {
		topic := t.assignmentsOf(name, named[name])
		if topics[i] = topic; topic == nil {
			continue
		}
		note := func(current bool, err error) error {
			if !current {
				behind[i].Store(true)
			}
			if errors.Is(err, meta.ErrNoNode) || errors.Is(err, meta.ErrBadNode) {
				return nil // LoadTopics knows what to make of it
			}
			return err
		}
		reads = append(reads, func() (err error) {
			topic.Config, err = t.control.TopicConfig(ctx, name)
			return note(err == nil, err)
		})
		for n, p := range topic.states {
			reads = append(reads, func() error { return note(t.readState(ctx, name, n, p)) })
		}
	}
	if err := controller.InParallel(len(reads), func(i int) error { return reads[i]() }); err != nil {
		return nil, nil, err
	}
	for i, topic := range topics {
		if topic == nil || behind[i].Load() {
			outdated = append(outdated, names[i])
		} else {
			stored = append(stored, topic)
		}
	}
	return stored, outdated, nil
}

// assignmentsOf returns partitions as the catalog has them, or nil if it lacks one of them or the topic's id.
func (t *term) assignmentsOf(name string, numbers []int32) *partialTopic {
	known := t.catalog.ByName(name)
	if known == nil || known.ID == [16]byte{} {
		return nil
	}
	topic := newPartialTopic(name, known.ID, nil)
	for _, n := range numbers {
		p := known.Partition(n)
		if p == nil {
			return nil
		}
		c, applied := t.cachedOf(p, nil)
		if !applied {
			return nil
		}
		topic.states[n] = &c.state
	}
	return topic
}

// readState gives p its stored state, and reports whether that has the leader and the leader epoch that p had.
func (t *term) readState(ctx context.Context, topic string, n int32, p *controller.Partition) (current bool, err error) {
	data, version, err := t.tree.Get(ctx, meta.PartitionStatePath(topic, n))
	if err != nil {
		return false, err
	}
	state, err := meta.DecodePartitionState(data)
	if err != nil {
		return false, err
	}
	current = state.Leader == p.Leader && state.LeaderEpoch == p.LeaderEpoch
	p.SetState(state, version)
	return current, nil
}

// isrDecision is a decision that leaves the assignment as it is.
type isrDecision struct {
	decision
	stored *partialTopic
}

func newISRDecision(topic *partialTopic, n int32) isrDecision {
	p := *topic.states[n]
	change := controller.PartitionChange{Topic: &topic.Topic, Number: n, Next: p}
	return isrDecision{decision{PartitionChange: change, before: p}, topic}
}

// commitISRs is commit for partial topics.
func (t *term) commitISRs(ctx context.Context, decisions []isrDecision) error {
	if len(decisions) == 0 {
		return nil
	}
	if slices.ContainsFunc(decisions, func(d isrDecision) bool { return len(d.Next.ELR) > 0 }) {
		if err := t.vouchForELRs(ctx); err != nil {
			return err
		}
	}
	ops, written := make([]meta.Op, len(decisions)), make([]decision, len(decisions))
	for i := range decisions {
		d := &decisions[i]
		if invariants.Enabled {
			d.assertChange()
		}
		d.Next.Version, d.Next.ControllerEpoch = d.before.Version+1, t.epoch
		ops[i] = meta.SetOp(meta.PartitionStatePath(d.Topic.Name, d.Number), d.Next.State().Encode(), d.before.Version)
		written[i] = d.decision
	}
	if err := t.control.Commit(ctx, ops...); err != nil {
		return fmt.Errorf("changing %d partitions: %w", len(decisions), err)
	}
	for i := range decisions {
		*decisions[i].stored.states[decisions[i].Number] = decisions[i].Next
	}
	t.record(written)
	return nil
}

// changedBy returns the partitions that committed decisions have changed.
func changedBy(decisions []isrDecision) (changed []*partialTopic) {
	of := make(map[*partialTopic]*partialTopic)
	for i := range decisions {
		from, n := decisions[i].stored, decisions[i].Number
		if of[from] == nil {
			of[from] = newPartialTopic(from.Name, from.ID, from.Config)
			changed = append(changed, of[from])
		}
		of[from].states[n] = from.states[n]
	}
	return changed
}

// publishPartitions applies and announces these partitions only. If the other partitions of their topics differ from
// the catalog, that is how reconcile will know to announce them.
func (t *term) publishPartitions(ctx context.Context, topics []*partialTopic, announce func(...peers.Topic)) error {
	news, partial := make([]peers.Topic, len(topics)), make([]replica.Update, len(topics))
	names := make([]string, len(topics))
	for i, topic := range topics {
		names[i], news[i] = topic.Name, peers.Topic{Name: topic.Name, ID: topic.ID}
		partial[i] = replica.Update{Name: topic.Name, ID: topic.ID, Config: topic.Config, Lead: true}
		partial[i].Partitions = make(map[int32]replica.PartitionUpdate, len(topic.states))
		for n, p := range topic.states {
			offline := t.offline(&topic.Topic, n)
			news[i].Partitions = append(news[i].Partitions, announcement(n, p, offline))
			partial[i].Partitions[n] = replica.PartitionUpdate{Partition: *p, Offline: offline}
		}
	}
	announce(news...)
	defer t.stopFollowing(names)
	return t.apply(ctx, partial)
}

// anyUnsettled reports whether the controller may change one of the partitions without being asked.
func (t *term) anyUnsettled(topic *partialTopic) bool {
	effective, err := replica.EffectiveConfig(t.settings(), topic.Config)
	if err != nil {
		return true // reconcile reports it
	}
	brokers := t.statuses()
	for n, p := range topic.states {
		c := cached{state: *p, conditions: t.conditions(brokers, topic.Name, &effective, t.offline(&topic.Topic, n))}
		if c.unsettled() {
			return true
		}
	}
	return false
}
