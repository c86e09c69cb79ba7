package fetcher

import (
	"cmp"
	"sync/atomic"
	"time"
)

// freshFor is how long after the source's last response a partition that had everything still counts as without lag.
const freshFor = 2 * time.Second

// progress tells how far a copy is behind its source. Times are Unix milliseconds, and 0 if they are not known.
type progress struct {
	sourceStart, sourceEnd int64
	skipped                int64
	releasedEarly          int64 // see link.PartitionReport
	lastBatch              sourceBatch

	lastTimestamp int64 // of the last batch that was copied
	completeAt    int64 // the copy has all that the source had at this time
	emptyAt       int64 // the copy has nothing that was fetched before this time
	stoppedAt     int64 // the lag does not grow after this time
	// The source ended at goalEnd at the time goalAt. So completeAt also advances in a copy that never catches up.
	goalEnd, goalAt int64
	// lastResponse is that of the fetcher, while the copy has everything. A session does not mention such a partition.
	lastResponse *atomic.Int64
}

// advance notes the end of the copy after a response.
func (p *progress) advance(end, now int64, lastResponse *atomic.Int64) {
	if end >= p.goalEnd {
		p.completeAt = max(p.completeAt, p.goalAt)
		p.goalEnd, p.goalAt = p.sourceEnd, now
	}
	if p.lastTimestamp > p.goalAt { // the batch existed by then, so its timestamp would hide lag
		p.lastTimestamp = 0
	}
	if end >= p.sourceEnd {
		p.sourceEnd, p.completeAt, p.lastResponse = end, now, lastResponse
	}
}

// detach stops taking the fetcher's responses as proof that there is nothing new.
func (p *progress) detach() {
	if p.lastResponse != nil {
		p.completeAt, p.lastResponse = max(p.completeAt, p.lastResponse.Load()), nil
	}
}

// stop keeps the lag as it is now, which is what a failover may lose.
func (p *progress) stop(now int64) {
	if p.stoppedAt == 0 && p.lagMs(now) == 0 {
		p.completeAt = now
	}
	p.stoppedAt = cmp.Or(p.stoppedAt, now)
}

// lagMs returns for how long the source may have had records that the copy lacks, or -1.
func (p progress) lagMs(now int64) int64 {
	now = cmp.Or(p.stoppedAt, now)
	complete := p.lastResponse != nil
	p.detach()
	since := p.completeAt
	if p.lastTimestamp <= now { // producers choose timestamps
		since = max(since, p.lastTimestamp)
	}
	switch {
	case since <= 0:
		return -1
	case complete && now-since < freshFor.Milliseconds():
		return 0
	}
	return max(now-since, 0)
}
