package validation

import (
	"encoding/binary"
	"fmt"

	"gregor/broker/internal/registry/model"
	"gregor/internal/recordhook"
)

// The byte that announces an id or a GUID, and the size of both together.
const (
	numberMagic, numberSize = 0, 5
	guidMagic, guidSize     = 1, 17
)

// check judges the records of one batch.
type check struct {
	inspector recordhook.Inspector
	parts     [2]part // the key and the value, in the order of the inspector's headers
}

// part is the key or the value. As an error it describes the last rejection, so that only those which the response
// lists are put into words.
type part struct {
	subject  subject
	required bool
	ids      idSet

	passed bool // number is an id that has passed; most batches have only one
	number int32

	failed, unknown bool // whether any record was rejected, and any for an id that is not in ids
	head            [guidSize]byte
	headSize        int
}

func newCheck() *check {
	c := new(check)
	c.inspector.Inspect = c.inspect
	c.inspector.Headers[0].Key, c.inspector.Headers[1].Key = "__key_schema_id", "__value_schema_id"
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

func hasNumber(b []byte) bool { return len(b) >= numberSize && b[0] == numberMagic }
func numberOf(b []byte) int32 { return int32(binary.BigEndian.Uint32(b[1:])) }
func hasGUID(b []byte) bool   { return len(b) >= guidSize && b[0] == guidMagic }

func (p *part) repeats(b []byte) bool { return p.passed && hasNumber(b) && numberOf(b) == p.number }

func (p *part) accepts(b []byte) bool {
	switch {
	case b == nil, hasGUID(b) && p.ids.guids[model.GUID(b[1:])]:
		return true
	case hasNumber(b) && p.ids.numbers[numberOf(b)]:
		p.passed, p.number = true, numberOf(b)
		return true
	}
	p.failed, p.unknown = true, p.unknown || hasNumber(b) || hasGUID(b)
	p.headSize = copy(p.head[:], b)
	return false
}

func (p *part) Error() string {
	const notRegistered = "the %s names schema %v, which subject %s does not have: register it there"
	switch b := p.head[:p.headSize]; {
	case hasNumber(b):
		return fmt.Sprintf(notRegistered, p.subject.part, numberOf(b), p.subject)
	case hasGUID(b):
		return fmt.Sprintf(notRegistered, p.subject.part, model.GUID(b[1:]), p.subject)
	}
	return fmt.Sprintf("the %s has no schema id, which gregor.%[1]s.schema.validation requires: "+
		"serialize it with a schema of subject %s", p.subject.part, p.subject)
}
