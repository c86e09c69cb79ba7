package replica

import (
	"gregor/log"
)

// delayedLead is a leadership from an unclean election that has not begun yet.
type delayedLead struct {
	leadership Leadership
	follower   *log.Follower
}

// DelayUncleanLeaders makes a replica that is elected uncleanly wait for EndDelay. Until then it serves nobody, and
// the given follower may add to its log. elected must not block. This must be called before the broker joins a cluster.
func (m *Manager) DelayUncleanLeaders(elected func(p *Partition, f *log.Follower, epoch int32)) {
	m.electedUncleanly = elected
}

// delayLead clears l.IsLeader if the leadership has to wait, and reports whether it does. The caller holds mu.
func (p *Partition) delayLead(before, l *Leadership) bool {
	m := p.manager
	switch {
	case p.delayed != nil && l.Leader != m.nodeID:
		p.cancelDelay()
	case p.delayed == nil && l.unclean && l.IsLeader && !before.IsLeader && m.electedUncleanly != nil:
		p.delayed = &delayedLead{follower: p.Log.Follow(l.Epoch)}
		m.electedUncleanly(p, p.delayed.follower, l.Epoch)
	}
	if p.delayed != nil && l.IsLeader {
		p.delayed.leadership = *l
		l.IsLeader = false
	}
	return p.delayed != nil
}

// cancelDelay makes the follower void. The caller holds mu.
func (p *Partition) cancelDelay() {
	if p.delayed != nil {
		p.Log.Follow(p.delayed.leadership.Epoch)
		p.delayed = nil
	}
}

// EndDelay begins the leadership, and reports false if that has ended meanwhile. It takes the lock of the topic.
func (m *Manager) EndDelay(p *Partition, f *log.Follower) bool {
	defer m.Locks().Lock(p.Topic.Name)()
	p.mu.Lock()
	delayed := p.delayed
	current := delayed != nil && delayed.follower == f
	if current {
		p.delayed = nil
	}
	p.mu.Unlock()
	// A newer epoch that only UpdateMetadata has brought is followed by its own LeaderAndIsr.
	if !current || p.LeaderEpoch() != delayed.leadership.Epoch || m.catalog.ByName(p.Topic.Name) != p.Topic {
		return false
	}
	delayed.leadership.unclean = false
	m.SetLeadership(p, &delayed.leadership)
	return true
}
