package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
	"gregor/log/logdir"
)

// Update is what the controller has decided for some partitions of a topic.
type Update struct {
	Name string
	ID   [16]byte // zero if the controller is older than topic ids
	// Config has the overrides for a topic that is new to this broker. If it is nil, they are read from the metadata.
	Config     map[string]string
	Partitions map[int32]PartitionUpdate
	// Complete says that Partitions has all partitions of the topic.
	Complete bool
	// Lead makes this broker open its replicas and lead or follow with them, as LeaderAndIsr does. Without it the
	// update is only passed on to clients, as UpdateMetadata is.
	Lead bool
}

// PartitionUpdate is the state of one partition.
type PartitionUpdate struct {
	controller.Partition
	// Offline are the replicas on failed disks.
	Offline []int32
	// Existed says that the replica is not new, so that a missing log may be in an offline directory.
	Existed bool
}

// UpdateOf returns the update that makes this broker follow a whole topic of the metadata.
func UpdateOf(t *controller.Topic) Update {
	u := Update{Name: t.Name, ID: t.ID, Config: t.Config, Complete: true, Lead: true}
	u.Partitions = make(map[int32]PartitionUpdate, len(t.Partitions))
	for n, p := range t.Partitions {
		u.Partitions[int32(n)] = PartitionUpdate{Partition: p}
	}
	return u
}

// Failures says why partitions could not be changed.
type Failures map[logdir.TopicPartition]error

// Apply makes the catalog follow the controller. It adds missing topics and partitions, opens or creates the local
// logs with one sync for all, and sets the leaders. A partition whose log cannot be opened is offline. An error means
// that the metadata could not be read and nothing has changed. No topic may have more than one update.
func (m *Manager) Apply(ctx context.Context, updates []Update) (Failures, error) {
	updates, err := m.withoutBuried(ctx, updates)
	if err != nil {
		return nil, err
	}
	if err := m.readMissingConfigs(ctx, updates); err != nil {
		return nil, err
	}
	if err := m.RemoveReplaced(ctx, updates); err != nil {
		return nil, err
	}
	failed := Failures{}
	var changes []*change
	for i := range updates {
		u := &updates[i]
		t, err := m.topicFor(u)
		if err != nil {
			for n := range u.Partitions {
				failed[logdir.TopicPartition{Topic: u.Name, Partition: n}] = err
			}
			continue
		}
		changes = append(changes, m.plan(t, u))
	}
	local := localPartitions(changes)
	m.logUncreated(m.openEach(local))
	for _, p := range local {
		if old := p.Topic.Partition(p.Index); old != nil && old.Leadership().IsLeader {
			m.Deactivate(old) // the observers know even an offline replica as the leader
		}
		if l := p.Leadership(); p.Err == nil {
			l.AppliedEpoch = l.Epoch // p is not published yet
		} else {
			failed[p.ID()] = p.StorageError()
		}
	}
	for _, c := range changes {
		m.publish(c)
	}
	return failed, nil
}

// readMissingConfigs fills in the overrides of topics that are new to this broker. A change that is written meanwhile
// is not lost, because its notification is handled under the topic's lock.
func (m *Manager) readMissingConfigs(ctx context.Context, updates []Update) error {
	var missing []*Update
	for i := range updates {
		u := &updates[i]
		if t := m.catalog.ByName(u.Name); u.Config == nil && (t == nil || !SameID(t.ID, u.ID)) {
			missing = append(missing, u)
		}
	}
	// The controller's request can overtake its write, and a topic that is not found would get the default retention.
	if m.catchUp != nil && slices.ContainsFunc(missing, func(u *Update) bool { return !m.seesCreation(ctx, u) }) {
		if err := m.catchUp(ctx); err != nil {
			return fmt.Errorf("reading the configuration of topic %s: %w", missing[0].Name, err)
		}
	}
	return controller.InParallel(len(missing), func(i int) (err error) {
		u := missing[i]
		u.Config, err = m.readConfig(ctx, u.Name)
		if errors.Is(err, meta.ErrBadNode) {
			m.logInvalidConfig(u.Name, err)
			u.Config = safeOverrides(m.settings(), u.Config)
		} else if err != nil {
			return fmt.Errorf("reading the configuration of topic %s: %w", u.Name, err)
		}
		return nil
	})
}

// seesCreation reports whether an update is for a new topic that this broker can read in the metadata. It can then read
// the configuration too, which is written first, and need not pay a replicated write to catch up.
func (m *Manager) seesCreation(ctx context.Context, u *Update) bool {
	for _, p := range u.Partitions {
		if p.Existed || p.LeaderEpoch != 0 {
			return false
		}
	}
	if m.tombstones == nil || u.ID == [16]byte{} {
		return false
	}
	data, _, err := m.tombstones.Get(ctx, meta.TopicPath(u.Name))
	if err != nil {
		return false
	}
	node, err := meta.DecodeTopic(data)
	return err == nil && node.ID == u.ID
}

// topicFor returns the topic of the catalog that an update is for, or a new one.
func (m *Manager) topicFor(u *Update) (*Topic, error) {
	switch t := m.catalog.ByName(u.Name); {
	case t == nil:
	case SameID(t.ID, u.ID):
		m.catalog.assignID(t, u.ID)
		return t, nil
	case slices.ContainsFunc(t.Partitions(), func(p *Partition) bool { return p.Log != nil }):
		return nil, t.CheckID(u.ID)
	default:
		m.Delete(t) // it was deleted and created again on other brokers
	}
	return m.newTopic(u.Name, u.ID, u.Config)
}

// plan computes the partitions that a topic has after an update.
func (m *Manager) plan(t *Topic, u *Update) *change {
	c := &change{topic: t, complete: u.Complete, announce: !u.Lead, partitions: t.Partitions()}
	if c.isrOnly = m.changesOnlyISRs(t, u); !c.isrOnly {
		c.partitions = slices.Clone(c.partitions)
	}
	c.leaders = make(map[*Partition]*Leadership, len(u.Partitions))
	for n, state := range u.Partitions {
		for int(n) >= len(c.partitions) {
			unknown := &Leadership{Leader: NoLeader, Epoch: NoEpoch, AppliedEpoch: NoEpoch}
			c.partitions = append(c.partitions, m.newPartition(t, int32(len(c.partitions)), unknown))
		}
		p, l := c.partitions[n], m.leadershipOf(&state.Partition)
		l.Offline = state.Offline
		l.AppliedEpoch = p.Leadership().AppliedEpoch // stays for an offline replica, so that the request can be repeated
		switch {
		case !u.Lead:
			if m.mergeLeadership(p, l) {
				c.leaders[p] = l
			}
		case p.Log == nil && slices.Contains(state.Replicas, m.nodeID):
			// Log and Err are read without a lock, so the partition is replaced instead of changed.
			next := m.newPartition(t, n, l)
			next.Err = m.checkNotLost(next, state.Existed || p.Err != nil)
			c.partitions[n], c.local = next, append(c.local, next)
		case l.Replicated() && l.Epoch < l.AppliedEpoch && u.ID != [16]byte{}:
			// A controller that does not know yet that it was replaced has read this from a lagging server.
		default:
			if p.Err == nil {
				l.AppliedEpoch = l.Epoch
			}
			c.leaders[p] = l
		}
	}
	return c
}

// changesOnlyISRs reports whether an update leaves the topic's partitions, their replicas and their leader epochs as
// they are. Such an update must cost nothing for the partitions that it does not name.
func (m *Manager) changesOnlyISRs(t *Topic, u *Update) bool {
	if len(u.Partitions) == 0 || t.ID != u.ID || len(t.Announced()) < len(t.Partitions()) {
		return false
	}
	for n, next := range u.Partitions {
		p := t.Partition(n)
		if p == nil {
			return false
		}
		l := p.Leadership()
		opens := p.Log == nil && slices.Contains(next.Replicas, m.nodeID)
		if u.Lead && (opens || next.Version <= l.PartitionEpoch) || next.LeaderEpoch != l.Epoch ||
			!slices.Equal(next.Replicas, l.Replicas) || !slices.Equal(next.Offline, l.Offline) {
			return false
		}
	}
	return true
}

// mergeLeadership adapts leadership from UpdateMetadata, which never makes this broker the leader and starts no
// follower. It reports false if the local replica must keep the leadership that it has.
func (m *Manager) mergeLeadership(p *Partition, l *Leadership) bool {
	before := p.Leadership()
	l.IsLeader, l.follow, l.Adding = false, l.follow && before.Follower != nil, before.Adding
	if !slices.Contains(l.Replicas, m.nodeID) {
		l.Adding = nil // only replicas get the LeaderAndIsr that ends a move
	}
	if !p.IsLocal() {
		return true
	}
	if l.Leader == m.nodeID && before.IsLeader {
		l.IsLeader = true
		return l.Epoch == before.Epoch // only LeaderAndIsr starts a new epoch
	}
	return l.Epoch >= before.Epoch
}
