package fetch

import (
	"sync"
	"time"

	"gregor/log/logdir"
)

const (
	// visitsMemory is how long visits are kept. It bounds the entries of connections that are gone.
	visitsMemory = time.Minute
	maxVisits    = 1 << 16
)

// visit is a consumer's connection at one offset of a partition, or the connection as a whole.
type visit struct {
	conn      uint64
	partition logdir.TopicPartition
	offset    int64
}

func (f *fetch) visitOf(p *partitionFetch) visit {
	return visit{conn: f.req.Conn.ID, partition: p.partition.ID(), offset: p.FetchOffset}
}

// visits recognizes consumers that come back without having advanced. It is not part of the fetch sessions, which many
// clients do not use. A visit that is forgotten early only counts as the first again. The zero value is ready to use.
type visits struct {
	mu    sync.Mutex
	since time.Time
	seen  map[visit]bool
}

// note records a visit. It reports whether the same one was noted before.
func (v *visits) note(at visit, now time.Time) (repeated bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if now.Sub(v.since) > visitsMemory {
		v.since, v.seen = now, map[visit]bool{}
	}
	repeated = v.seen[at]
	if len(v.seen) < maxVisits {
		v.seen[at] = true
	}
	return repeated
}

func (v *visits) forget(at visit) {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.seen, at)
}
