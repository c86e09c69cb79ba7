package liveness

import "time"

// A broker that loses many packets is silent now and then, but never for long enough to lose its roles. As the
// controller it would blame the others in turn. A broker that keeps falling silent therefore stays Silent for a while,
// but only as long as a majority has steady contact without it: a fault that all share suspends nobody.

const (
	// lapsesToHold silences, each within lapseMemory of the last, keep a broker Silent for lapseHold after the latest.
	lapsesToHold = 3
	lapseMemory  = 30 * time.Second
	lapseHold    = 15 * time.Second
	// twoRetransmissions is a little less than they take on Linux.
	twoRetransmissions = 550 * time.Millisecond
)

// lapses are the silences and late responses of a broker that no pause of a process explains.
type lapses struct {
	count int
	ended time.Time // the latest
}

func (l lapses) add(now time.Time) lapses {
	if now.Sub(l.ended) > lapseMemory {
		l.count = 0
	}
	return lapses{l.count + 1, now}
}

func (l lapses) recent() bool { return time.Since(l.ended) < lapseHold }

// noteLapse counts a response that ends a silence, or comes so late that TCP has probably sent it three times.
func (m *Monitor) noteLapse(id int32, roundTrip time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pauses.silent[id] || roundTrip > max(m.conf.Timeout/2, twoRetransmissions) {
		m.lapses[id] = m.lapses[id].add(time.Now())
	}
}

// staysSilentLocked reports whether a broker that responds is still suspected.
func (m *Monitor) staysSilentLocked(id int32) bool {
	if l := m.lapses[id]; l.count < lapsesToHold || !l.recent() {
		return false
	}
	watched, steady := *m.watched.Load(), 1
	for other, w := range watched {
		if w.state() == Healthy && !m.lapses[other].recent() && !w.storage().Faulty() {
			steady++
		}
	}
	return steady > (len(watched)+1)/2
}
