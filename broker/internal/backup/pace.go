package backup

import (
	"math"
	"sync"
	"time"

	"gregor/broker/internal/backup/extents"
)

const (
	minRewriteRate = 8 << 20
	// rewriteLead is how much faster than the new records a rewrite goes, which has to keep up with them.
	rewriteLead = 1.5
	// maxRewriteSeconds keeps compaction and retention from overtaking a large rewrite.
	maxRewriteSeconds = 60
	// averagingSeconds is about how far back the rate of the new records looks.
	averagingSeconds = 20
)

// rewritePace spreads out a broker's rewrites. Logs that grow alike are all due at once, and at full speed their merges
// would take the disk and the CPU from the producers.
type rewritePace struct {
	mu    sync.Mutex
	tails float64 // a moving average, in bytes per second
	at    time.Time
}

func (p *rewritePace) tailRate() float64 {
	return p.tails * math.Exp(-time.Since(p.at).Seconds()/averagingSeconds)
}

func (p *rewritePace) addTails(copies []*extents.Copy) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tails, p.at = p.tailRate(), time.Now()
	for _, c := range copies {
		p.tails += float64(c.Stored.Bytes()) / averagingSeconds
	}
}

// rate returns the bytes per second for a rewrite of a size.
func (p *rewritePace) rate(size int64) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(minRewriteRate, int64(rewriteLead*p.tailRate()), size/maxRewriteSeconds)
}
