package replica

import (
	"fmt"
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/internal/config/systemtopic"
	"gregor/internal/files/osfile"
)

// Create adds topics that this broker has just written to the metadata, with one sync for all their logs. If a log
// cannot be created, no topic is added, unless all partitions have other replicas to lead them.
func (m *Manager) Create(topics []controller.Topic) error { return m.create(topics, false) }

func (m *Manager) create(topics []controller.Topic, existed bool) error {
	changes := make([]*change, len(topics))
	for i := range topics {
		stored := &topics[i]
		t, err := m.newTopic(stored.Name, stored.ID, stored.Config)
		if err != nil {
			return err
		}
		changes[i] = m.extend(t, stored, existed)
	}
	return m.openAndPublish(existed, changes...)
}

// Grow adds the partitions that stored has and t lacks. If their logs cannot be created, FinishGrow tries again.
func (m *Manager) Grow(t *Topic, stored *controller.Topic) error {
	t.grown = stored
	return m.FinishGrow(t)
}

// FinishGrow repeats the last Grow of a topic if that has failed.
func (m *Manager) FinishGrow(t *Topic) error {
	if t.grown == nil {
		return nil
	}
	if err := m.openAndPublish(false, m.extend(t, t.grown, false)); err != nil {
		if !t.growing.Swap(true) {
			m.LogsChanged()
		}
		return err
	}
	t.grown = nil
	t.growing.Store(false)
	return nil
}

// extend plans the partitions that stored has and t lacks.
func (m *Manager) extend(t *Topic, stored *controller.Topic, existed bool) *change {
	c := &change{topic: t, complete: true, partitions: slices.Clone(t.Partitions())}
	for n := len(c.partitions); n < len(stored.Partitions); n++ {
		state := &stored.Partitions[n]
		l := m.leadershipOf(state)
		l.follow = l.follow && !existed // at the start, only the controller knows who leads
		p := m.newPartition(t, int32(n), l)
		c.partitions = append(c.partitions, p)
		if !slices.Contains(state.Replicas, m.nodeID) {
			continue
		}
		p.Err = m.checkNotLost(p, existed)
		if _, found := m.dirs.Get(p.ID()); existed && !found && p.Err == nil && l.Replicated() {
			continue // an empty log must not exist while the replica may still be in the ISR
		}
		c.local = append(c.local, p)
	}
	return c
}

// openAndPublish leaves the replicas that cannot be created offline, to be tried again, if they all have others, or at
// the start after an error that passes.
func (m *Manager) openAndPublish(starting bool, changes ...*change) error {
	local := localPartitions(changes)
	if err := m.openLogs(local); err != nil {
		alone := slices.ContainsFunc(local, func(p *Partition) bool { return !p.Leadership().Replicated() })
		if alone && !(starting && osfile.Transient(err)) {
			return err
		}
		m.logUncreated(m.openEach(local))
	}
	for _, c := range changes {
		m.publish(c)
	}
	return nil
}

func (m *Manager) logUncreated(uncreated []*Partition) {
	if len(uncreated) > 0 {
		m.logger.Error("replicas cannot be created and are offline until the cause is corrected; if the disk is full, "+
			"make room", "partitions", len(uncreated), "first", uncreated[0].ID().String(), "error", uncreated[0].Err)
	}
}

func localPartitions(changes []*change) (local []*Partition) {
	for _, c := range changes {
		local = append(local, c.local...)
	}
	return local
}

// newTopic returns a topic without partitions.
func (m *Manager) newTopic(name string, id [16]byte, overrides map[string]string) (*Topic, error) {
	settings := m.settings()
	effective, err := EffectiveConfig(settings, overrides)
	if err != nil {
		return nil, fmt.Errorf("configuration of topic %s: %w", name, err)
	}
	if err := settings.ValidateTopic(overrides); err != nil {
		m.logInvalidConfig(name, err)
	}
	t := &Topic{Name: name, ID: id, Internal: systemtopic.IsInternal(name), settings: settings, overrides: overrides}
	t.holds = m.holds
	t.config.Store(&effective)
	t.partitions.Store(&[]*Partition{})
	return t, nil
}

// newPartition returns a partition without a log.
func (m *Manager) newPartition(t *Topic, index int32, l *Leadership) *Partition {
	p := &Partition{Topic: t, Index: index, manager: m}
	p.check.partition = p
	p.leadership.Store(l)
	return p
}

func (m *Manager) leadershipOf(p *controller.Partition) *Leadership {
	return &Leadership{
		Leader: p.Leader, Epoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: p.ISR,
		IsLeader: p.Leader == m.nodeID, AppliedEpoch: NoEpoch, PartitionEpoch: p.Version, Adding: p.Adding,
		follow: slices.Contains(p.Replicas, m.nodeID), standalone: !m.inCluster(), unclean: p.Recovering,
	}
}
