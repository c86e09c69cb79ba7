package timetable

import "math"

// lookaheadMillis is how long before it is due a record may enter the window. A refill starts when half of that time is
// left, or later if the window is more than half full. So it has time to read the whole log, which it has to if due
// times are scattered.
const lookaheadMillis = 60_000

// These limit what one call of Refill reads.
const (
	refillBlocks = 64
	refillBytes  = 1 << 20
)

// A window that takes a long read to fill may exceed its budget, up to roomPerRecord bytes for each record that was
// read. With a window of fixed size, the time to deliver scattered records would grow with the square of their number.
const (
	roomPerRecord = 8
	maxRoom       = 128 << 20
)

// RefillAt returns the time from which Refill has work, unless the table changes. It is math.MaxInt64 for never.
func (t *Table) RefillAt() int64 {
	switch {
	case t.refilling:
		return math.MinInt64
	case t.horizon == never(), t.window.bytes > t.room()/2:
		return math.MaxInt64
	}
	return max(t.horizon.Due, math.MinInt64+lookaheadMillis) - lookaheadMillis/2
}

// Refill reads some of the records that are due soon into the window. Rounds may be taken between the calls.
func (t *Table) Refill(log Log, now int64) error {
	if !t.refilling {
		t.refilling, t.refillFrom, t.kept = true, 0, 0
		t.read, t.readBefore = 0, t.read
		t.goal = later(t.goal, after(now+lookaheadMillis))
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
		if t.read++; !run[i].isWaiting(r.Offset()) {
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
	t.window.push(Entry{key, r.Brief()})
	if t.window.bytes > max(t.room(), t.kept+t.room()/4) {
		t.evict()
	}
}

func (t *Table) leave(b *block, key Key) {
	b.next, t.horizon = earlier(b.next, key), earlier(t.horizon, key)
}

// evict takes the latest records out of the window. It leaves more than half of the room in use, so that the next
// refill has to wait for a round.
func (t *Table) evict() {
	t.window.shrink(t.room()*3/4, func(k Key) {
		t.leave(t.blocks.of(k.Offset), k)
		t.goal = earlier(t.goal, k)
	})
	t.kept = t.window.bytes
}

// room returns how many bytes the window may hold.
func (t *Table) room() int {
	return max(t.budget, min(roomPerRecord*max(t.read, t.readBefore), maxRoom))
}
