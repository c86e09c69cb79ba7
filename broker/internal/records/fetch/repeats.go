package fetch

import (
	"sync"
	"time"

	"gregor/log/logdir"
)

const (
	// suspiciousRepeats is how often a follower is sent the same records before the leader checks them. A lost
	// connection explains the second time.
	suspiciousRepeats = 3
	// repeatsMemory is how long counts are kept. It bounds the entries of partitions that are gone, and how often the
	// same records are checked.
	repeatsMemory = time.Minute
)

// repeats counts how often in a row each follower was sent records from the same offset. The counts are not part of
// the fetch sessions, which a follower may open anew after a failure. The zero value is ready to use.
type repeats struct {
	mu    sync.Mutex
	since time.Time
	last  map[destination]repeat
}

type destination struct {
	partition logdir.TopicPartition
	follower  int32
}

type repeat struct {
	offset int64
	times  int
}

// count notes that records from offset are sent, and returns for which time.
func (r *repeats) count(to destination, offset int64, now time.Time) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.since) > repeatsMemory {
		r.since, r.last = now, map[destination]repeat{}
	}
	last := r.last[to]
	if last.offset != offset {
		last = repeat{offset: offset}
	}
	last.times++
	r.last[to] = last
	return last.times
}
