package grouprecord

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
)

// valueVersion is the only version of every value.
const valueVersion = 0

func newValue() []byte { return kbin.AppendInt16(make([]byte, 0, 64), valueVersion) }

// appendNoTags ends a structure that has no tagged fields.
func appendNoTags(b []byte) []byte { return append(b, 0) }

// appendTags ends a structure with its tagged fields, starting at tag 0. It leaves out those that are nil.
func appendTags(b []byte, fields ...[]byte) []byte {
	count := len(b)
	b = append(b, 0)
	for tag, field := range fields {
		if field != nil {
			b[count]++
			b = append(kbin.AppendUvarint(append(b, byte(tag)), uint32(len(field))), field...)
		}
	}
	return b
}

// appendInt64Tag is appendTags for a number that is left out if it is 0, its default.
func appendInt64Tag(b []byte, n int64) []byte {
	if n == 0 {
		return appendNoTags(b)
	}
	return appendTags(b, kbin.AppendInt64(nil, n))
}

func appendArray[T any](b []byte, items []T, appendItem func([]byte, T) []byte) []byte {
	b = kbin.AppendCompactArrayLen(b, len(items))
	for _, item := range items {
		b = appendItem(b, item)
	}
	return b
}

func appendAssignment(b []byte, a assignor.Assignment) []byte {
	return appendArray(b, a, func(b []byte, t assignor.TopicPartitions) []byte {
		return appendNoTags(appendArray(kbin.AppendUuid(b, t.Topic), t.Partitions, kbin.AppendInt32))
	})
}

// reader reads the fields of a value. After an error it returns zero values.
type reader struct{ kbin.Reader }

// decode checks the version of a value, and has read read its fields.
func decode(b []byte, what string, read func(*reader)) error {
	r := &reader{kbin.Reader{Src: b}}
	if version := r.Int16(); version != valueVersion {
		return fmt.Errorf("%w: %s has version %d, and only %d is known", group.ErrFormat, what, version, valueVersion)
	}
	if read(r); !r.Ok() {
		return fmt.Errorf("%w: %s of %d bytes is cut short or damaged", group.ErrFormat, what, len(b))
	}
	return nil
}

// fail marks the value as not valid.
func (r *reader) fail() { r.Span(-1) }

// tags reads the tagged fields that end a structure. read has a function, or nil, for each tag from 0 on.
func (r *reader) tags(read ...func(*reader)) {
	for n := r.Uvarint(); n > 0 && r.Ok(); n-- {
		tag := r.Uvarint()
		field := &reader{kbin.Reader{Src: r.Span(int(r.Uvarint()))}}
		if tag >= uint32(len(read)) || read[tag] == nil {
			continue
		}
		if read[tag](field); !field.Ok() {
			r.fail()
		}
	}
}

// assignmentEpochs reads the tags that follow n owned partitions, and returns the epoch at which each was assigned.
func (r *reader) assignmentEpochs(n int, memberEpoch int32) (epochs []int32) {
	r.tags(func(r *reader) { epochs = readArray(r, r.Int32) })
	if len(epochs) != n {
		return slices.Repeat([]int32{max(memberEpoch, 0)}, n)
	}
	return epochs
}

func readArray[T any](r *reader, readItem func() T) []T {
	var items []T
	for n := r.CompactArrayLen(); n > 0 && r.Ok(); n-- {
		items = append(items, readItem())
	}
	return items
}

func (r *reader) assignment() assignor.Assignment {
	return assignor.NewAssignment(readArray(r, func() assignor.TopicPartitions {
		t := assignor.TopicPartitions{Topic: r.Uuid(), Partitions: readArray(r, r.Int32)}
		r.tags(nil)
		return t
	}))
}
