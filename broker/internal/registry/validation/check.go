package validation

import (
	"fmt"

	"gregor/internal/schema/schemaid"
	"gregor/log/batch"
)

// maxUnknown limits the ids of one batch about which the registry is asked.
const maxUnknown = 10_000

// prefix is the start of a key or value that names its schema by number.
type prefix [5]byte

// check judges the records of one batch.
type check struct {
	inspector batch.Inspector
	parts     [2]part // the key and the value, in the order of the inspector's headers
}

// part is the key or the value. As an error it describes the last rejection, so that only those which the response
// lists are put into words.
type part struct {
	subject  subject
	required bool
	ids      idSet

	passed bool   // whether last is set
	last   prefix // has passed; most batches have only one id

	failed  bool                 // whether any record was rejected
	unknown map[schemaid.ID]bool // the ids of those records
	id      schemaid.ID          // of the current record
	hasID   bool
}

func newCheck() *check {
	c := new(check)
	c.inspector.Inspect = c.inspect
	c.inspector.Headers[0].Key, c.inspector.Headers[1].Key = schemaid.KeyHeader, schemaid.ValueHeader
	return c
}

func (c *check) inspect(key, value []byte) (err error) {
	if in := &c.inspector; in.HasHeaders {
		if key != nil && in.Headers[0].Value != nil {
			key = in.Headers[0].Value
		}
		if value != nil && in.Headers[1].Value != nil {
			value = in.Headers[1].Value
		}
	}
	// Both are looked at, so that one round of questions finds all ids that are new.
	if p := &c.parts[1]; p.required && !p.repeats(value) && !p.accepts(value) {
		err = p
	}
	if p := &c.parts[0]; p.required && !p.repeats(key) && !p.accepts(key) {
		err = p
	}
	return err
}

func (p *part) repeats(b []byte) bool {
	return p.passed && len(b) >= len(p.last) && prefix(b) == p.last
}

func (p *part) accepts(b []byte) bool {
	if b == nil {
		return true
	}
	if p.id, _, p.hasID = schemaid.Cut(b); p.hasID && p.ids.has[p.id] {
		p.passed, p.last = !p.id.IsGUID, prefix(b)
		return true
	}
	p.failed = true
	if p.hasID && len(p.unknown) < maxUnknown {
		if p.unknown == nil {
			p.unknown = map[schemaid.ID]bool{}
		}
		p.unknown[p.id] = true
	}
	return false
}

func (p *part) Error() string {
	if p.hasID {
		return fmt.Sprintf("the %s names schema %s, which subject %s does not have: register it there",
			p.subject.part, p.id, p.subject)
	}
	return fmt.Sprintf("the %s has no schema id, which gregor.%[1]s.schema.validation requires: "+
		"serialize it with a schema of subject %s", p.subject.part, p.subject)
}
