package timetable

import (
	"cmp"
	"math"
)

// Key is a record's place in the order of delivery.
type Key struct {
	Due    int64 `json:"due"`
	Offset int64 `json:"offset"`
}

// never comes after the key of every record.
func never() Key { return Key{math.MaxInt64, math.MaxInt64} }

// after returns the key that separates the records that are due at a time from those that are not.
func after(time int64) Key { return Key{time + 1, math.MinInt64} }

func (k Key) before(o Key) bool { return k.Due < o.Due || k.Due == o.Due && k.Offset < o.Offset }

func (k Key) compare(o Key) int {
	if k.Due != o.Due {
		return cmp.Compare(k.Due, o.Due)
	}
	return cmp.Compare(k.Offset, o.Offset)
}

func earlier(a, b Key) Key {
	if a.before(b) {
		return a
	}
	return b
}

func later(a, b Key) Key {
	if a.before(b) {
		return b
	}
	return a
}

// Rule is the part of a topic's configuration that due times depend on.
type Rule struct {
	AfterMs int64 `json:"after_ms"`
}

// Record is a record of the log. It is valid only during the call that it is passed to.
type Record interface {
	Offset() int64
	Due(Rule) int64
	// Size estimates the bytes that the record takes in the log.
	Size() int
	// Payload returns a copy of all that is needed to deliver the record.
	Payload() []byte
	// Brief is what the window holds. It may leave out a part of the payload, which the taker then has to read again.
	Brief() []byte
}

// Step stands for the records below the offset End whose keys come before Mark. It has its own Rule, so that it stands
// for the same records after the topic's delay has changed.
type Step struct {
	Rule Rule  `json:"rule"`
	End  int64 `json:"end"`
	Mark Key   `json:"mark"`
}

func (s Step) has(r Record) bool {
	return r.Offset() < s.End && Key{r.Due(s.Rule), r.Offset()}.before(s.Mark)
}

func (s Step) includes(o Step) bool {
	return s.Rule == o.Rule && s.End >= o.End && !s.Mark.before(o.Mark)
}

// Cursor stands for the delivered records: all below Floor, and those of any step. The zero value stands for none.
//
// A new step usually includes the previous one and replaces it. There are several while overdue records arrive faster
// than they are delivered, after the clock has gone back, and after a change of the rule.
type Cursor struct {
	Floor int64  `json:"floor"`
	Steps []Step `json:"steps,omitempty"`
}

func (c Cursor) has(r Record) bool {
	if r.Offset() < c.Floor {
		return true
	}
	for _, s := range c.Steps {
		if s.has(r) {
			return true
		}
	}
	return false
}

// with returns a cursor that also has the records of s.
func (c Cursor) with(s Step) Cursor {
	next := Cursor{Floor: c.Floor}
	for _, old := range c.Steps {
		if old.End > c.Floor && !s.includes(old) {
			next.Steps = append(next.Steps, old)
		}
	}
	next.Steps = append(next.Steps, s)
	return next
}

// end returns the offset from which the cursor has no records.
func (c Cursor) end() int64 {
	end := c.Floor
	for _, s := range c.Steps {
		end = max(end, s.End)
	}
	return end
}

// Below returns the cursor for a log that has been cut at end. The offsets from there on will be used again.
func (c Cursor) Below(end int64) Cursor {
	next := Cursor{Floor: min(c.Floor, end)}
	for _, s := range c.Steps {
		s.End = min(s.End, end)
		next.Steps = append(next.Steps, s)
	}
	return next
}
