package maintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/invariants"
	"gregor/log"
	"gregor/log/diskroom"
)

// The copies that erase trimmed records take turns, in the order in which they became due. Each log directory has a
// budget for them, so that consumers which trim as they read cause bounded work. A single copy is not slowed down,
// because it holds room on the disk. The next one waits instead.

// minCopyBytes is what a small copy counts as, for its syncs.
const minCopyBytes = 2 << 20

func copyBytesPerSecond() int64 { return invariants.Threshold[int64]("trim-budget", 16<<20, 1<<20) }

// copyBudget is the account of one log directory.
type copyBudget struct {
	paidUntil time.Time     // when the budget has covered the copies so far
	spent     time.Duration // by all of them
}

func (b *copyBudget) charge(began time.Time, cost time.Duration) {
	if b.paidUntil.Before(began) {
		b.paidUntil = began
	}
	b.paidUntil = b.paidUntil.Add(cost)
	b.spent += cost
}

// queuedCopy is a place in the queue of a log directory.
type queuedCopy struct {
	budget *copyBudget
	at     time.Time
	spent  time.Duration // of budget at that time, without what was not covered yet
}

// copyCost returns the time that the budget allows for the copy of s.
func copyCost(s log.TrimmedSegment) time.Duration {
	return time.Duration(max(s.KeptBytes, minCopyBytes)) * time.Second / time.Duration(copyBytesPerSecond())
}

// queue makes the copy of t due, unless it is already. It fails if that has waited for longer than the budget explains.
func (ts *trims) queue(t *trimmed) error {
	if q := t.queued; q != nil {
		if time.Since(q.at) > q.budget.spent-q.spent+copyPatience {
			return fmt.Errorf("%w for the copies of other segments, which take longer than the %d MiB/s that are planned",
				log.ErrNotYet, copyBytesPerSecond()>>20)
		}
		return nil
	}
	dir := logDirOf(t.partition)
	if ts.budgets[dir] == nil {
		ts.budgets[dir] = new(copyBudget)
	}
	b := ts.budgets[dir]
	t.queued = &queuedCopy{budget: b, at: time.Now(), spent: b.spent - max(time.Until(b.paidUntil), 0)}
	return nil
}

// affordable returns the queued copies that the budgets allow before the next round, and the urgent ones.
func affordable(watched []*trimmed) (copies []*trimmed) {
	queued := slices.DeleteFunc(slices.Clone(watched), func(t *trimmed) bool { return t.queued == nil })
	slices.SortFunc(queued, func(a, b *trimmed) int { return a.queued.at.Compare(b.queued.at) })
	planned := map[*copyBudget]time.Duration{}
	for _, t := range queued {
		b := t.queued.budget
		if t.urgent || max(time.Until(b.paidUntil), 0)+planned[b] < trimDelay {
			copies = append(copies, t)
			planned[b] += copyCost(t.segment)
		}
	}
	return copies
}

// copyQueued writes segments again without their trimmed records. As for compaction, one checkpoint comes first.
func (m *Manager) copyQueued(ctx context.Context, watched []*trimmed) {
	copies := affordable(watched)
	if len(copies) == 0 || ctx.Err() != nil {
		return
	}
	defer m.trims.job.Begin()()
	round := time.Now()
	starts := make([]int64, len(copies))
	for i, t := range copies {
		l := t.partition.Log
		starts[i] = l.StartOffset()
		if l.RecoveryPoint() < l.HighWatermark() {
			_ = l.Flush() // a failure takes the log offline, which is reported elsewhere
		}
	}
	unstored := m.dirs.Checkpoint()
	for i, t := range copies {
		began, err := time.Now(), unstored
		if err == nil {
			err = m.copySegment(ctx, t, starts[i], round)
		}
		t.queued = nil
		if err != nil {
			m.trims.report(t, fmt.Errorf("removing the records below offset %d: %w", starts[i], err))
		}
		m.trims.job.Progress()
		if ctx.Err() != nil || (!t.urgent && !pauseAfter(ctx, t.partition, time.Since(began))) {
			return
		}
	}
}

func (m *Manager) copySegment(ctx context.Context, t *trimmed, start int64, round time.Time) error {
	p := t.partition
	if p.Log.SegmentAt(start).Base() != t.segment.Base {
		return nil // later trims have passed it, and may pass the next one too
	}
	bound := min(p.Log.RecoveryPoint(), m.dirs.CheckpointedRecoveryPoint(p.ID()))
	done, err := p.Log.DropTrimmed(ctx, start, bound)
	if hasWaited := errors.Is(err, log.ErrNotYet) || diskroom.Lacks(err); !hasWaited {
		t.queued.budget.charge(round, copyCost(t.segment))
	}
	if done {
		t.finish()
		m.sweepDue.notify()
		m.logger.Info("trimmed records removed from their segment", "topic", p.Topic.Name, "partition", p.Index,
			"log_start_offset", start)
	}
	return err
}
