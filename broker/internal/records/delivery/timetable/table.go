package timetable

import (
	"math"
	"slices"
)

// maxSteps is the number of steps from which a table reads no new records while any are due.
const maxSteps = 32

// Log reads a partition. It passes the records in [from, to) that a read_committed consumer would see to visit, in
// the order of their offsets.
type Log func(from, to int64, visit func(Record)) error

// Tail is like Log, but decides itself how far to read, and returns that offset.
type Tail func(from int64, visit func(Record)) (next int64, err error)

// Table holds the waiting records of a partition, as far as it has read the log.
type Table struct {
	rule    Rule
	cursor  Cursor
	scanned int64
	blocks  blocks
	window  window
	budget  int

	// horizon is the first key that may be missing from the window. No round goes beyond it.
	horizon Key
	// goal is the key below which records that are read go into the window. Only a refill has it beyond the horizon.
	goal Key
	// refilling is set while blocks are being read into the window. Those below refillFrom are done.
	refilling  bool
	refillFrom int64
	kept       int // bytes that the last eviction has left
	// read and readBefore count the records that the latest refill and the one before it have read.
	read, readBefore int

	// The round that was in progress when the cursor was stored.
	unfinished *Round
}

// Round is a set of records that are delivered together. Before any of them is, Cursor and Step must be stored.
type Round struct {
	Cursor  Cursor // of the records delivered before
	Step    Step   // has the records of the round, and some that Cursor has too
	Entries []Entry
}

// New returns a table that has read nothing yet. unfinished is the step that was stored with the cursor, or nil.
// budget is as for SetBudget.
func New(rule Rule, cursor Cursor, unfinished *Step, budget int) *Table {
	t := &Table{
		rule: rule, cursor: cursor, scanned: cursor.Floor, budget: budget,
		horizon: never(), goal: Key{math.MinInt64, math.MinInt64},
	}
	if unfinished != nil {
		t.unfinished = &Round{Cursor: cursor, Step: *unfinished}
		t.cursor = cursor.with(*unfinished)
	}
	return t
}

// SetBudget limits the bytes of the records in memory. They exceed it by one record, or after a long refill.
func (t *Table) SetBudget(bytes int) {
	lowered := bytes < t.budget
	if t.budget = bytes; lowered && t.window.bytes > t.room() {
		t.evict()
	}
}

// Scanned returns the offset up to which the log has been read.
func (t *Table) Scanned() int64 { return t.scanned }

// Restored reports whether the log has been read as far as it had been when the cursor was stored. Until then there
// must be no call of Unfinished, Take or Cursor.
func (t *Table) Restored() bool { return t.scanned >= t.cursor.end() }

// Scan reads the log from Scanned on.
func (t *Table) Scan(tail Tail, now int64) (err error) {
	t.goal = later(t.goal, earlier(t.horizon, after(now+lookaheadMillis)))
	t.scanned, err = tail(t.scanned, func(r Record) {
		switch u := t.unfinished; {
		case !t.cursor.has(r):
			t.place(t.blocks.add(r.Offset(), r.Size()), Key{r.Due(t.rule), r.Offset()}, r)
		case u != nil && !u.Cursor.has(r):
			u.Entries = append(u.Entries, Entry{Key{r.Due(u.Step.Rule), r.Offset()}, r.Payload()})
		}
	})
	return err
}

// Crowded reports whether Scan should wait for rounds. Each scan that finds records before the mark of the last round
// can add a step to the cursor, and the round that takes the last due record replaces them all.
func (t *Table) Crowded(now int64) bool {
	steps := 0
	for _, s := range t.cursor.Steps {
		if s.Rule == t.rule {
			steps++
		}
	}
	return steps >= maxSteps && t.NextDue() <= now
}

// Unfinished returns the round that New was told of, once. It has to be completed before the next Take.
func (t *Table) Unfinished() *Round {
	r := t.unfinished
	if t.unfinished = nil; r != nil {
		slices.SortFunc(r.Entries, compareEntries)
	}
	return r
}

// Ready reports whether Take would offer a record.
func (t *Table) Ready(now int64) bool { return t.window.first().before(earlier(t.horizon, after(now))) }

// Take offers the due records to admit, in order, until that reports false. It returns those admitted, which no longer
// wait, or nil if there are none. The previous round must be complete.
func (t *Table) Take(now int64, admit func(Entry) bool) *Round {
	r := &Round{Cursor: t.Cursor()}
	for t.Ready(now) && admit(t.window.heap[0]) {
		e := t.window.pop()
		t.blocks.remove(e.Offset)
		r.Entries = append(r.Entries, e)
	}
	if len(r.Entries) == 0 {
		return nil
	}
	r.Step = Step{t.rule, t.scanned, earlier(t.window.first(), earlier(t.horizon, after(now)))}
	t.cursor = r.Cursor.with(r.Step)
	return r
}

// Cursor returns the cursor to store when all rounds are complete.
func (t *Table) Cursor() Cursor { return Cursor{t.Floor(), t.cursor.Steps} }

// Floor returns the offset below which no record waits. Records of a round do not count as waiting.
func (t *Table) Floor() int64 {
	if len(t.blocks.all) == 0 {
		return t.scanned
	}
	return t.blocks.all[0].first()
}

// Waiting returns the number of waiting records.
func (t *Table) Waiting() int64 { return t.blocks.waiting }

// NextDue returns a time before which no record is due, or math.MaxInt64.
func (t *Table) NextDue() int64 { return earlier(t.window.first(), t.horizon).Due }

// Trim forgets the records below the start of the log, and returns how many of them were waiting.
func (t *Table) Trim(start int64) (dropped int64) {
	t.scanned = max(t.scanned, start)
	for ; t.Floor() < start; dropped++ {
		t.blocks.remove(t.Floor())
	}
	if dropped > 0 {
		t.window.dropBelow(start)
	}
	return dropped
}
