package timetable

import (
	"math"
	"testing"

	"gregor/internal/testkit/seedtest"
)

// computed is a log whose records are made up as they are read.
type computed struct {
	end   int64
	due   func(offset int64) int64
	reads int64
}

func (c *computed) read(from, to int64, visit func(Record)) error {
	r := record{own: true, size: 1}
	for r.offset = from; r.offset < to; r.offset++ {
		r.timestamp = c.due(r.offset)
		visit(&r)
	}
	c.reads += to - from
	return nil
}

func (c *computed) tail(from int64, visit func(Record)) (int64, error) {
	return c.end, c.read(from, c.end, visit)
}

func (c *computed) refill(t *Table, now int64) {
	for t.RefillAt() <= now {
		_ = t.Refill(c.read, now)
	}
}

func admitting(n int) func(Entry) bool { return func(Entry) bool { n--; return n >= 0 } }

func TestRecordsThatAreNotDueSoonCostLittle(t *testing.T) {
	const hour = 3_600_000
	random := seedtest.Rand(t)
	log := &computed{end: 100_000, due: func(int64) int64 { return hour + random.Int64N(hour) }}
	table := New(Rule{}, Cursor{}, nil, 1<<20)
	_ = table.Scan(log.tail, 0)
	if table.window.bytes > 0 || len(table.blocks.all) > 400 || table.RefillAt() < hour-lookaheadMillis {
		t.Errorf("%d bytes and %d blocks, refill at %d", table.window.bytes, len(table.blocks.all), table.RefillAt())
	}
}

func TestBacklogWithOneDelayIsNotReadOverAndOver(t *testing.T) {
	log := &computed{end: 100_000, due: func(offset int64) int64 { return offset / 100 }}
	table := New(Rule{}, Cursor{}, nil, 400_000)
	const now = 1 << 30
	_ = table.Scan(log.tail, now)
	for table.Waiting() > 0 {
		log.refill(table, now)
		table.Take(now, admitting(10_000))
	}
	if log.reads > 5*log.end || table.RefillAt() != math.MaxInt64 || len(table.blocks.all) > 0 {
		t.Errorf("%d reads of %d records; %d blocks are left", log.reads, log.end, len(table.blocks.all))
	}
}

func TestScatteredRecordsAreReadNoMoreOftenIfThereAreMore(t *testing.T) {
	for _, records := range []int64{5000, 50_000} {
		log := &computed{end: records, due: func(offset int64) int64 { return offset * 7919 % records }}
		table := New(Rule{}, Cursor{}, nil, 1000)
		_ = table.Scan(log.tail, records)
		for table.Waiting() > 0 {
			log.refill(table, records)
			table.Take(records, admitting(10_000))
		}
		if log.reads > 20*records {
			t.Errorf("%d reads of %d records", log.reads, records)
		}
	}
}

func TestCursorStaysSmallWhileEverOlderRecordsArrive(t *testing.T) {
	log := &computed{due: func(offset int64) int64 { return -offset }}
	table := New(Rule{}, Cursor{}, nil, 1<<20)
	for range 1000 {
		if !table.Crowded(0) {
			log.end += 10
			_ = table.Scan(log.tail, 0)
		}
		log.refill(table, 0)
		if r := table.Take(0, admitting(3)); len(r.Cursor.Steps) > maxSteps {
			t.Fatalf("the cursor has %d steps", len(r.Cursor.Steps))
		}
	}
	if log.end < 2500 {
		t.Errorf("only %d records were read", log.end)
	}
}

func TestOffsetsOfACutLogAreDeliveredAgain(t *testing.T) {
	log := &computed{end: 10, due: func(offset int64) int64 { return offset % 2 }}
	table := New(Rule{}, Cursor{}, nil, 1<<20)
	_ = table.Scan(log.tail, 0)
	table.Take(0, admitting(10))
	table = New(Rule{}, table.Cursor().Below(6), nil, 1<<20)
	_ = table.Scan(log.tail, 0)
	if r := table.Take(0, admitting(10)); len(r.Entries) != 2 || r.Entries[0].Offset != 6 || table.Waiting() != 5 {
		t.Errorf("the round has %v, and %d records wait", r.Entries, table.Waiting())
	}
}
