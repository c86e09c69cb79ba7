package liveness

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol"
)

const (
	reachEntrySize = 5
	// The last byte of an entry is 0 or one of these. A broker calls only itself uninformed.
	entrySilent, entryUninformed = 1, 2
	// steadyReports is how many heartbeats in a row must report a loss of contact before it counts. A broker that was
	// merely slow has been heard again by then.
	steadyReports = 5
)

// Reach is what a broker reports of its contact with the others. It is immutable.
type Reach struct {
	// Registered are the brokers that it counts as alive, and Silent those of them that miss its heartbeats. A
	// controller that is Down counts as silent: behind a firewall that rejects connections, it keeps its session and
	// does not know that it should give way.
	Registered, Silent []int32
	// Uninformed says that no controller has reached it since its start. It then knows no other broker.
	Uninformed bool
}

// tellReach adds this broker's Reach to the response for another gregor.
func (m *Monitor) tellReach(resp *kmsg.ApiVersionsResponse) {
	var value []byte
	live := m.conf.Cluster.Snapshot()
	for _, id := range live.IDs() {
		value = append(binary.BigEndian.AppendUint32(value, uint32(id)), 0)
		// Not State: two brokers would keep each other silent with their reports.
		if w := m.current(id); w != nil && (w.state() == Silent || w.state() == Down && id == live.Controller) {
			value[len(value)-1] = entrySilent
		}
		if id == live.Self && live.Uninformed {
			value[len(value)-1] = entryUninformed
		}
	}
	resp.UnknownTags.Set(protocol.ReachTag, value)
}

// reachIn returns nil if a response has no Reach, like those of Apache Kafka.
func reachIn(resp *kmsg.ApiVersionsResponse) (r *Reach) {
	resp.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag != protocol.ReachTag || len(value) == 0 || len(value)%reachEntrySize != 0 {
			return
		}
		r = new(Reach)
		for entry := range slices.Chunk(value, reachEntrySize) {
			id := int32(binary.BigEndian.Uint32(entry))
			if r.Registered = append(r.Registered, id); entry[4] == entrySilent {
				r.Silent = append(r.Silent, id)
			}
			r.Uninformed = r.Uninformed || entry[4] == entryUninformed
		}
	})
	return r
}

// ReachOf returns the latest report of a broker that responds, or nil.
func (m *Monitor) ReachOf(id int32) *Reach {
	if m == nil {
		return nil
	}
	if w := m.current(id); w != nil && w.state() != Silent && w.state() != Down {
		return w.reach.Load()
	}
	return nil
}

// missesThisBroker reports whether the watched broker says that it cannot reach this one.
func (m *Monitor) missesThisBroker(w *watch) bool {
	r := w.reach.Load()
	return r != nil && len(r.Silent) > 0 && slices.Contains(r.Silent, m.conf.Cluster.Snapshot().Self)
}

// Unreached returns, for the brokers that report any, those that they cannot reach. The map must not be modified.
func (m *Monitor) Unreached() map[int32][]int32 {
	if m == nil {
		return nil
	}
	return *m.unreached.Load()
}

func (m *Monitor) collectUnreachedLocked() {
	unreached := map[int32][]int32{}
	for id, w := range *m.watched.Load() {
		if r := w.reach.Load(); r != nil && len(r.Silent) > 0 {
			unreached[id] = r.Silent
		}
	}
	m.unreached.Store(&unreached)
}

// inheritContact keeps what is known of a broker when this one becomes the controller or ceases to be, which changes
// the epochs that it sees. A new controller would otherwise give a silent broker the time that a start needs.
func (w *watch) inheritContact(old *watch, timeout time.Duration) {
	if w.address != old.address || w.epoch != 0 && old.epoch != 0 {
		return
	}
	if !old.responded.Load() {
		// The time for its start still counts from its registration. It may have registered again from behind a cut.
		w.patience.Store(max(old.patience.Load(), int64(timeout)))
	}
	if old.state() == Silent {
		w.current.Store(int32(Silent))
		w.patience.Store(-1)
		if old.patience.Load() >= 0 {
			w.allow(timeout) // it responds, and is suspected for its lapses; this must not count as another
		}
		w.expired.Store(old.expired.Load())
	}
	if r := old.reach.Load(); r != nil {
		w.reach.Store(r)
		w.missed = map[int32]int{}
		for _, id := range r.Silent {
			w.missed[id] = steadyReports
		}
	}
}

// steady returns a report without the bad news that has not lasted yet.
func (w *watch) steady(reported *Reach, self int32) *Reach {
	missed := map[int32]int{}
	lasts := func(id int32) bool {
		missed[id] = w.missed[id] + 1
		return missed[id] >= steadyReports
	}
	defer func() { w.missed = missed }()
	if reported == nil {
		return nil
	}
	reported.Silent = slices.DeleteFunc(reported.Silent, func(id int32) bool { return !lasts(id) })
	if !slices.Contains(reported.Registered, self) && !lasts(self) {
		reported.Registered = append(reported.Registered, self)
	}
	return reported
}

// news is the part of a Reach, which may be nil, whose changes concern the subscribers.
func (r *Reach) news(self int32) (silent []int32, unregistered bool) {
	if r == nil {
		return nil, false
	}
	return r.Silent, !slices.Contains(r.Registered, self)
}

// noteReach takes the report of a heartbeat, which may be nil.
func (m *Monitor) noteReach(w *watch, reported *Reach) {
	self := m.conf.Cluster.Snapshot().Self
	next := w.steady(reported, self)
	wereSilent, wasUnregistered := w.reach.Swap(next).news(self)
	silent, unregistered := next.news(self)
	if slices.Equal(silent, wereSilent) && unregistered == wasUnregistered {
		return
	}
	m.mu.Lock()
	subscribers := m.subscribers
	m.collectUnreachedLocked()
	m.mu.Unlock()
	notify(subscribers)
	logger := m.conf.Logger.With("broker", w.id, "address", w.address)
	if was, is := slices.Contains(wereSilent, self), slices.Contains(silent, self); is && !was {
		logger.Warn("broker responds, but cannot reach this one; check the firewall and this broker's address")
	} else if was && !is {
		logger.Info("broker no longer reports that it cannot reach this one")
	}
}
