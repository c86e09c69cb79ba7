package backup

import (
	"fmt"
	"time"

	"gregor/broker/internal/backup/extents"
	"gregor/internal/invariants"
)

const (
	// rewriteRounds is how many intervals pass between two rewrites, so that small logs share their requests.
	rewriteRounds = 12
	// settleTime is how old a pack must be to be given up for its unused bytes. Until then, merges may empty it.
	settleTime = 15 * time.Minute
	// dueSteps is how often within the retention packs come due for their age.
	dueSteps = 12
	// compactionSlack is the least saving for which a compacted log is stored again.
	compactionSlack = 1 << 20
)

// rewrite stores offsets again that the backup has already, beside the rounds.
type rewrite struct {
	number  int64
	done    chan struct{}
	results []copied
}

func (w *rewrite) finished() bool { return w != nil && isClosed(w.done) }

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// rewritePolicy chooses the extents to store again.
type rewritePolicy struct {
	now       time.Time
	retention time.Duration
	used      map[extents.Pack]int64
	lost      map[extents.Pack]bool
}

func (p rewritePolicy) age(e extents.Extent) time.Duration {
	return max(0, p.now.Sub(p.storedAt(e)))
}

// maxAge is how old a pack with deleted records may be. All that would pass the retention before the next step are due
// now, so that they share their requests.
func (p rewritePolicy) maxAge() time.Duration {
	step := p.retention / dueSteps
	return p.retention - step + p.now.Sub(p.now.Truncate(step))
}

// storedAt returns zero for a pack from before the clock went back, which may have any age.
func (p rewritePolicy) storedAt(e extents.Extent) time.Time {
	stored := time.Unix(int64(e.Pack.Time), 0)
	if stored.Sub(p.now) > clockSlack {
		return time.Time{}
	}
	return stored
}

// keepsDeleted reports whether the pack of an extent may have records that no log has any more.
func (p rewritePolicy) keepsDeleted(logStart int64, e extents.Extent) bool {
	return e.Size > 0 && (p.used[e.Pack] < e.Pack.Size || e.From < logStart)
}

func (p rewritePolicy) choose(l Log, at position, t tracking) extents.List {
	if at.Compacted {
		removed := l.Extents.Bytes() - at.CompactedBytes
		slack := invariants.Threshold[int64]("backup-rewrite", compactionSlack, 1<<10)
		if t.rewriteAll || removed > at.CompactedBytes+slack || removed > 0 && p.age(l.Extents[0]) >= p.maxAge() {
			return l.Extents
		}
	}
	if lost := l.Extents.NextRun(func(e extents.Extent) bool { return p.lost[e.Pack] }, roundBytes); lost != nil {
		return lost
	}
	chosen := l.Extents.NextMatching(func(e extents.Extent) bool {
		return p.keepsDeleted(l.Start, e) && p.age(e) >= p.maxAge() ||
			p.used[e.Pack] < e.Pack.Size/2 && p.age(e) >= settleTime
	})
	if chosen == nil {
		return l.Extents.NextMerge()
	}
	return chosen
}

func (r *recorder) startRewrite(c *cut) {
	if r.rewrite != nil || time.Since(r.rewrittenAt) < min(rewriteRounds*r.interval(), r.retention()) {
		return
	}
	policy := rewritePolicy{now: r.config.Now(), retention: r.retention(), used: r.logs.Packs(), lost: r.damage.lost}
	r.rewrittenAt = time.Now()
	r.trackErasure(c, policy)
	orders, bytes := map[int32][]copyOrder{}, map[int32]int64{}
	for p, at := range c.positions {
		l := r.logs[p]
		if c.behind[p] != nil || at.Damaged || len(l.Extents) == 0 || bytes[at.broker] >= roundBytes {
			continue
		}
		if chosen := policy.choose(l, at, r.tracked[p]); chosen != nil {
			span := chosen.Span()
			span.From = max(span.From, l.From)
			order := copyOrder{Partition: p, Span: span, Source: at.Source, Follows: span.From > l.From}
			orders[at.broker] = append(orders[at.broker], order)
			bytes[at.broker] += chosen.Bytes()
		}
	}
	if len(orders) == 0 {
		r.rewriting.Forget()
		return
	}
	w := &rewrite{number: r.number + 1, done: make(chan struct{})}
	r.rewrite = w
	r.noteUpload()
	request := copyRequest{Number: w.number, Rewrite: true, Urgent: len(policy.lost) > 0 || policy.retention == 0}
	r.running.Go(func() {
		defer close(w.done)
		w.results = r.askToCopy(r.tasks, request, orders)
	})
}

// acceptRewrite uses the results for the logs that have only grown or been trimmed since they were ordered.
func (r *recorder) acceptRewrite(c *cut) {
	var failure error
	var bytes int64
	for _, done := range r.rewrite.results {
		p := done.order.Partition
		l, t := r.logs[p], r.tracked[p]
		switch {
		case c.behind[p] != nil || c.positions[p].Source != done.order.Source || len(l.Extents) == 0:
			continue
		case done.Error != "":
			failure = fmt.Errorf("partition %s: %s", p, done.Error)
			continue
		}
		t.rewriteAll = done.Purged
		l.Extents = l.Extents.With(done.Stored.Within(l.Span))
		if l.Extents.Covers(l.Span) {
			r.logs[p], r.tracked[p] = l, t
			bytes += done.Stored.Bytes()
		}
	}
	r.rewrite = nil
	r.rewriting.Report(failure)
	r.noteRepair(failure)
	if bytes >= busyBytes || bytes > 0 && len(r.damage.lost) > 0 {
		r.rewrittenAt = time.Time{}
	}
}

// busyBytes is the size of a rewrite after which the next one does not wait.
const busyBytes = 16 << 20
