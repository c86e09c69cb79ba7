package liveness

import (
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
)

// A broker whose disk hangs cannot apply the controller's decisions, so it sends its clients to the other brokers. It
// waits until those have its partitions: a client that asks too early gets the old leader, and franz-go then does not
// ask again for up to nine seconds. The other brokers say in their heartbeats' responses when that is.

const (
	// replacementTicks is how long a broker waits to be named there. Apache Kafka never names it.
	replacementTicks = 5 * ticksPerTimeout
)

// LeadsWithFollowers reports whether a broker leads a partition of the catalog that has another replica in sync.
func LeadsWithFollowers(catalog *replica.Catalog, id int32) bool {
	for _, t := range catalog.Unsorted() {
		for _, p := range t.Partitions() {
			if l := p.Leadership(); l.Leader == id && len(l.ISR) > 1 {
				return true
			}
		}
	}
	return false
}

// Tell adds to an ApiVersions response what other brokers learn from their heartbeats.
func (m *Monitor) Tell(resp *kmsg.ApiVersionsResponse) {
	if m == nil {
		return
	}
	m.tellReach(resp)
	if m.standstill.recent() {
		resp.UnknownTags.Set(protocol.PausedTag, []byte{1})
	}
	if ids := m.replaced.Load(); ids != nil && len(*ids) > 0 {
		resp.UnknownTags.Set(protocol.ReplacedTag, *ids)
	}
}

// namesAsReplaced reports whether Tell has added a broker to a response.
func namesAsReplaced(resp *kmsg.ApiVersionsResponse, id int32) (named bool) {
	resp.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag != protocol.ReplacedTag {
			return
		}
		for one := range slices.Chunk(value, 4) {
			named = named || len(one) == 4 && int32(binary.BigEndian.Uint32(one)) == id
		}
	})
	return named
}

// noteReplaced finds the brokers that Tell names. It belongs to the goroutine that counts the ticks.
func (m *Monitor) noteReplaced() {
	var ids []byte
	for id, w := range *m.watched.Load() {
		if w.stalled() && m.conf.Leads != nil && !m.conf.Leads(id) {
			ids = binary.BigEndian.AppendUint32(ids, uint32(id))
		}
	}
	m.replaced.Store(&ids)
}

// MayBeReplaced reports whether this broker may have lost partitions without knowing it, because its disk hangs or has
// just hung, or after ExpectReplacement. That begins before its clients are sent away.
func (m *Monitor) MayBeReplaced() bool {
	if m == nil {
		return false
	}
	return m.handingOver.Load() || (m.conf.Disks.Report().Outdated && m.anotherWorks(m.conf.Cluster.Snapshot().Self))
}

// ExpectReplacement is called before a stopping broker asks the controller to move its leaderships. The new leaders may
// acknowledge records before this broker hears of them.
func (m *Monitor) ExpectReplacement() {
	if m != nil {
		m.handingOver.Store(true)
	}
}

// turnAwayIfOutdated belongs to the goroutine that counts the ticks.
func (m *Monitor) turnAwayIfOutdated() {
	own := m.conf.Disks.Report()
	if m.replaceableFor++; !own.Outdated || !m.Replaceable(m.conf.Cluster.Snapshot().Self) {
		m.replaceableFor = 0
	}
	replaced := m.replaceableFor > replacementTicks
	for _, w := range *m.watched.Load() {
		replaced = replaced || w.replacedUs.Load()
	}
	// After the fault, the broker needs a moment to learn what it no longer leads.
	next := m.replaceableFor > 0 && (replaced || m.turnsAway) || m.turnsAway && own.Outdated && !own.Faulty()
	if next != m.turnsAway {
		m.turnsAway = next
		m.conf.TurnAway("its disk does not work", next)
	}
}
