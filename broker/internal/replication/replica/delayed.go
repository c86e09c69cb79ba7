package replica

import (
	"gregor/log"
)

// Delayed is a replica that has been elected, and whose leadership waits for EndDelay. Until then it serves nobody.
type Delayed struct {
	*Partition
	// Follower may add to the log.
	Follower *log.Follower
	Epoch    int32
	// Unclean says that the election was unclean.
	Unclean bool
}

// delayedLead is a leadership that has not begun yet.
type delayedLead struct {
	leadership Leadership
	follower   *log.Follower
}

// leaderGate is the arguments of DelayLeaders.
type leaderGate struct {
	mustWait func(p *Partition, unclean bool) bool
	delayed  func(Delayed)
}

// DelayLeaders asks mustWait whenever a replica is about to lead, and passes those that have to wait to delayed. Both
// are called with Partition.mu held, and must not block. It must be called between Open and the first use of the
// catalog, and also applies to the partitions that a single broker leads from Open on.
func (m *Manager) DelayLeaders(mustWait func(p *Partition, unclean bool) bool, delayed func(Delayed)) {
	m.gate = &leaderGate{mustWait, delayed}
	for _, t := range m.catalog.All() {
		for _, p := range t.Partitions() {
			if l := *p.Leadership(); l.IsLeader && p.Log != nil && mustWait(p, l.unclean) {
				m.Deactivate(p)
				m.SetLeadership(p, &l)
			}
		}
	}
}

// delayLead clears l.IsLeader if the leadership has to wait, and reports whether it does. The caller holds mu.
func (p *Partition) delayLead(before, l *Leadership) bool {
	m := p.manager
	if p.delayed != nil && (l.Leader != m.nodeID || (l.IsLeader && l.unclean && !p.delayed.leadership.unclean)) {
		p.cancelDelay()
	}
	begins := l.IsLeader && !before.IsLeader && !l.released
	if p.delayed == nil && begins && m.gate != nil && m.gate.mustWait(p, l.unclean) {
		p.delayed = &delayedLead{follower: p.Log.Follow(l.Epoch)}
		m.gate.delayed(Delayed{Partition: p, Follower: p.delayed.follower, Epoch: l.Epoch, Unclean: l.unclean})
	}
	l.released = false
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

// Waits reports whether the delay has neither ended nor been cancelled, and its replica is still in the catalog.
func (d Delayed) Waits() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.delayed != nil && d.delayed.follower == d.Follower && d.isPublished()
}

func (p *Partition) isPublished() bool {
	return p.manager.catalog.ByName(p.Topic.Name) == p.Topic && p.Topic.Partition(p.Index) == p
}

// EndDelay begins the leadership, unless that has ended meanwhile. It takes the lock of the topic.
func (m *Manager) EndDelay(d Delayed) {
	p := d.Partition
	defer m.Locks().Lock(p.Topic.Name)()
	p.mu.Lock()
	delayed := p.delayed
	current := delayed != nil && delayed.follower == d.Follower
	if current {
		p.delayed = nil
	}
	p.mu.Unlock()
	// A newer epoch that only UpdateMetadata has brought is followed by its own LeaderAndIsr.
	if !current || p.LeaderEpoch() != delayed.leadership.Epoch || !p.isPublished() {
		return
	}
	delayed.leadership.unclean, delayed.leadership.released = false, true
	m.SetLeadership(p, &delayed.leadership)
}
