package activity

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/limits/quota"
	"gregor/internal/protocol"
	"gregor/wire"
)

// maxIdleTopics is how many topics a meter may have before it forgets those that it no longer counts for.
const maxIdleTopics = 256

// Meter counts for one client id on one connection. It is safe for concurrent use, and the nil Meter counts nothing.
type Meter struct {
	ledger                   *Ledger
	userType, user, clientID string
	names                    protocol.ApplicationTraffic // without figures

	mu       sync.Mutex
	queuedAt time.Time // zero unless it waits to be collected
	topics   map[string]*protocol.Traffic
	waits    []wait // one for each kind of quota that has throttled
}

// MeterOf returns the meter of a connection. That gets a new one when its user or its client id changes.
func (l *Ledger) MeterOf(conn *wire.ConnInfo, userType, user, clientID string) *Meter {
	clientID = shorten(clientID)
	m, _ := conn.Meter.Load().(*Meter)
	if m == nil || m.clientID != clientID || m.user != user || m.userType != userType {
		m = &Meter{
			ledger: l, userType: userType, user: user, clientID: strings.Clone(clientID),
			names: namesOf(conn, userType+":"+user, Clip(clientID)), topics: map[string]*protocol.Traffic{},
		}
		conn.Meter.Store(m)
	}
	return m
}

func namesOf(conn *wire.ConnInfo, principal, clientID string) protocol.ApplicationTraffic {
	a := protocol.ApplicationTraffic{Name: ApplicationOf(clientID), Principal: principal, ClientIDs: []string{clientID}}
	if conn.SoftwareName != "" {
		a.Software = []string{Clip(conn.SoftwareName + " " + conn.SoftwareVersion)}
	}
	if conn.Remote == nil {
		return a
	}
	if address, err := netip.ParseAddrPort(conn.Remote.String()); err == nil {
		a.Hosts = []string{address.Addr().String()}
	}
	return a
}

// Wrote counts records that were appended to a topic.
func (m *Meter) Wrote(topic string, bytes, records int64) {
	m.count(topic, protocol.Traffic{BytesIn: bytes, RecordsIn: records})
}

// Read counts records that were sent from a topic. Their number may be an estimate.
func (m *Meter) Read(topic string, bytes, records int64) {
	m.count(topic, protocol.Traffic{BytesOut: bytes, RecordsOut: records})
}

func (m *Meter) count(topic string, traffic protocol.Traffic) {
	if m == nil || traffic.Bytes() == 0 {
		return
	}
	m.mu.Lock()
	defer m.unlockQueued()
	sum := m.topics[topic]
	if sum == nil {
		sum = new(protocol.Traffic)
		m.topics[topic] = sum
	}
	sum.Add(traffic)
}

// wait measures the time for which one kind of quota has made a client wait. Throttle times overlap when requests are
// pipelined, and the client may leave before one ends, so only the time that has passed counts.
type wait struct {
	quota       protocol.ClientQuota
	conn        *wire.ConnInfo
	from, until time.Time // what is not in passed yet
	passed      time.Duration
}

func (w *wait) advance(now time.Time) {
	end := now
	if w.until.Before(now) {
		end = w.until
	}
	w.passed += max(end.Sub(w.from), 0)
	w.from = now
}

// Throttled notes that a quota makes the client wait from now on.
func (m *Meter) Throttled(conn *wire.ConnInfo, kind quota.Kind, clientID string, delay time.Duration) {
	if m == nil {
		return
	}
	setFor, rate, found := m.ledger.quotas.Find(kind, m.user, clientID)
	if !found { // it has just been deleted
		return
	}
	m.mu.Lock()
	defer m.unlockQueued()
	i := slices.IndexFunc(m.waits, func(w wait) bool { return w.quota.Key == kind.String() })
	if i < 0 {
		i, m.waits = len(m.waits), append(m.waits, wait{conn: conn})
	}
	w, now := &m.waits[i], time.Now()
	w.advance(now)
	w.quota = protocol.ClientQuota{Key: kind.String(), Value: rate, User: setFor.User, ClientID: setFor.Client}
	w.until = later(w.until, now.Add(min(delay, protocol.OldestTraffic)))
}

// unlockQueued unlocks m, and makes sure that what it has counted will be collected.
func (m *Meter) unlockQueued() {
	full := false
	if m.queuedAt.IsZero() {
		m.queuedAt = time.Now()
		full = m.ledger.enqueue(m)
	}
	m.mu.Unlock()
	if full {
		m.ledger.collect()
	}
}

// take returns what was counted since the last call. With mayStay, a client that is still waiting stays in the queue.
func (m *Meter) take(now time.Time, mayStay bool) (a protocol.ApplicationTraffic, stays bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	a = m.names
	a.LastActive = m.queuedAt
	for topic, sum := range m.topics {
		if sum.Bytes() > 0 {
			t := protocol.TopicTraffic{Topic: topic, Traffic: *sum}
			if sum.BytesIn > 0 {
				t.LastWrite = m.queuedAt
			}
			a.Add(*sum)
			a.Topics = append(a.Topics, t)
			*sum = protocol.Traffic{}
		} else if len(m.topics) > maxIdleTopics {
			delete(m.topics, topic)
		}
	}
	slices.SortFunc(a.Topics, func(a, b protocol.TopicTraffic) int { return cmp.Compare(a.Topic, b.Topic) })
	for i := range m.waits {
		w := &m.waits[i]
		w.advance(now)
		if millis := w.passed.Milliseconds(); millis > 0 {
			last := now.Add(min(w.until.Sub(now), 0))
			a.Throttles = append(a.Throttles, protocol.Throttle{Quota: w.quota, Millis: millis, Last: last, ClientIDs: a.ClientIDs})
			a.ThrottledMillis = max(a.ThrottledMillis, millis)
			w.passed %= time.Millisecond
		}
	}
	m.waits = slices.DeleteFunc(m.waits, func(w wait) bool { return !mayStay || !w.until.After(now) || w.conn.Closed() })
	m.queuedAt = time.Time{}
	if len(m.waits) > 0 {
		m.queuedAt = now
		m.ledger.enqueue(m)
	}
	return a, len(m.waits) > 0
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
