package lag

import (
	"sync"
	"time"
)

// rememberFor is how long Meter.Read keeps a search that nobody asks for, at least.
const rememberFor = time.Minute

// memory holds the searches that were used in this period or in the one before. The zero value is empty.
type memory struct {
	mu                sync.Mutex
	began             time.Time // of this period
	current, previous map[Position]search
}

// turn begins the next period if this one has lasted for the given time.
func (m *memory) turn(period time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.current == nil || time.Since(m.began) >= period {
		m.began, m.previous, m.current = time.Now(), m.current, make(map[Position]search, len(m.current))
	}
}

// recall returns the search for a position in a log that begins at start, and whether it was asked for before.
func (m *memory) recall(at Position, start int64) (s search, known bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s, known = m.current[at]; !known {
		if s, known = m.previous[at]; !known {
			s = search{offset: at.Offset}
		}
		m.current[at] = s
	}
	if s.offset < start {
		s = search{offset: start}
	}
	return s, known
}

func (m *memory) store(at Position, s search) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.current[at] = s
}
