package simulation

import (
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"gregor/internal/testkit/readertest"
)

// These are the usual limits of the random time that a read takes.
const (
	readTime  = 250 * time.Microsecond
	storeTime = time.Millisecond
)

const (
	// One read in slowShare may take slowFactor times as long, as one that misses a cache does.
	slowShare, slowFactor = 16, 50
	// readersFactor slows the topics of the readers down further. For all topics it would double the cost of a run,
	// whose checks read them from their start after every fault.
	readersFactor = 24
)

// latency draws how long the reads of a disk or of the remote store take.
type latency struct {
	usual time.Duration

	mu     sync.Mutex
	random *rand.Rand
}

func newLatency(seed uint64, usual time.Duration) *latency {
	return &latency{usual: usual, random: rand.New(rand.NewPCG(seed, 1))}
}

// of returns the time for the next read of a file or an object.
func (l *latency) of(name string) time.Duration {
	limit := l.usual
	if strings.Contains(name, readertest.TopicPrefix) {
		limit *= readersFactor
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.random.IntN(slowShare) == 0 {
		limit *= slowFactor
	}
	return time.Duration(l.random.Int64N(int64(limit)))
}
