package timetable

import "math"

// lead is how long before it is due a record may enter the window. A refill starts when half of that time is left, or
// later if the window is more than half full. So it has time to read the whole log, which it has to if due times are
// scattered.
const lead = 60_000

// These limit what one call of Refill reads.
const (
	refillBlocks = 64
	refillBytes  = 1 << 20
)

// RefillAt returns the time from which Refill has work, unless the table changes. It is math.MaxInt64 for never.
func (t *Table) RefillAt() int64 {
	switch {
	case t.refilling:
		return math.MinInt64
	case t.horizon == never(), t.window.bytes > t.budget/2:
		return math.MaxInt64
	}
	return max(t.horizon.Due, math.MinInt64+lead) - lead/2
}

// Refill reads some of the records that are due soon into the window. Rounds may be taken between the calls.
func (t *Table) Refill(log Log, now int64) error {
	if !t.refilling {
		t.refilling, t.refillFrom, t.kept = true, 0, 0
		t.goal = later(t.goal, after(now+lead))
	}
	run := t.nextRun()
	if len(run) == 0 {
		t.refilling, t.horizon = false, t.blocks.horizon()
		return nil
	}
	var loaded [refillBlocks]Key // for each block, the key below which its records were in the window before
	for i := range run {
		loaded[i], run[i].next = run[i].next, never()
	}
	t.refillFrom = run[len(run)-1].end()
	i := 0
	return log(run[0].first(), t.refillFrom, func(r Record) {
		for r.Offset() >= run[i].end() {
			i++
		}
		if !run[i].isWaiting(r.Offset()) {
			return
		}
		if key := (Key{r.Due(t.rule), r.Offset()}); !key.before(loaded[i]) {
			t.place(&run[i], key, r)
		}
	})
}

// nextRun returns the next blocks that have records below the goal, as many as one read should cover.
func (t *Table) nextRun() []block {
	rest := t.blocks.all[t.blocks.search(t.refillFrom):]
	for len(rest) > 0 && !rest[0].next.before(t.goal) {
		rest = rest[1:]
	}
	n, bytes := 0, 0
	for n < min(len(rest), refillBlocks) && bytes < refillBytes && rest[n].next.before(t.goal) &&
		(n == 0 || rest[n].from-rest[n-1].end() < blockOffsets) {
		bytes += int(rest[n].bytes)
		n++
	}
	return rest[:n]
}

// place puts a waiting record into the window, or leaves it to its block.
func (t *Table) place(b *block, key Key, r Record) {
	if !key.before(earlier(t.goal, b.next)) {
		t.leave(b, key)
		return
	}
	t.window.push(Entry{key, r.Payload()})
	if t.window.bytes > max(t.budget, t.kept+t.budget/4) {
		t.evict()
	}
}

func (t *Table) leave(b *block, key Key) {
	b.next, t.horizon = earlier(b.next, key), earlier(t.horizon, key)
}

// evict takes the latest records out of the window. It leaves more than half of the budget in use, so that the next
// refill has to wait for a round.
func (t *Table) evict() {
	t.kept = 0
	t.window.keep(func(e Entry) bool {
		if t.kept <= t.budget*3/4 {
			t.kept += e.size()
			return true
		}
		t.leave(t.blocks.of(e.Offset), e.Key)
		t.goal = earlier(t.goal, e.Key)
		return false
	})
}
