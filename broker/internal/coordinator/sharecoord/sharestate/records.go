package sharestate

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
)

// ErrFormat is wrapped by the error for a record that is damaged, or of a type or version that is not known.
var ErrFormat = errors.New("record of __share_group_state cannot be read")

// Record types, which begin a key.
const (
	snapshotType int16 = 0
	updateType   int16 = 1
)

const (
	valueVersion = 0
	// completeCountTag is the tag of DeliveryCompleteCount, which is left out when it is Unset.
	completeCountTag = 0
	// batchSize is the size of an encoded state batch without tagged fields.
	batchSize = 8 + 8 + 1 + 2 + 1
	// valueOverhead is the most that a value needs besides its batches.
	valueOverhead = 2 + 3*4 + 3*8 + 3 + 7
)

// Entry is a decoded record.
type Entry struct {
	Key Key

	recordType int16
	tombstone  bool
	value      value // an update has no state epoch and no timestamps
}

// LeaderEpoch returns the leader epoch in the record, or 0 for a tombstone.
func (e *Entry) LeaderEpoch() int32 { return e.value.LeaderEpoch }

// value is what the records of a key add up to.
type value struct {
	State
	exists           bool
	snapshotEpoch    int32
	created, written int64 // of the last snapshot, in Unix milliseconds
	updates          int   // since the last snapshot
}

// after returns what v is after a further record. It does not modify the batches of either.
func (v value) after(e *Entry) value {
	switch {
	case e.tombstone:
		return value{}
	case e.recordType == snapshotType || !v.exists: // pruning may leave updates whose snapshot is gone
		v = e.value
		v.exists = true
		return v
	}
	update := &e.value
	if update.StartOffset != Unset {
		v.StartOffset = update.StartOffset
	}
	v.LeaderEpoch = max(v.LeaderEpoch, update.LeaderEpoch)
	v.DeliveryCompleteCount = update.DeliveryCompleteCount
	v.Batches = merge(v.Batches, update.Batches, v.StartOffset)
	v.updates++
	return v
}

func (e *Entry) encode() Record {
	keySize := 2 + 2 + len(e.Key.Group) + len(e.Key.TopicID) + 4
	b := make([]byte, 0, keySize+valueOverhead+batchSize*len(e.value.Batches))
	b = kbin.AppendInt16(b, e.recordType)
	b = kbin.AppendString(b, e.Key.Group)
	b = kbin.AppendUuid(b, e.Key.TopicID)
	b = kbin.AppendInt32(b, e.Key.Partition)
	r := Record{Key: slices.Clip(b)}
	if !e.tombstone {
		r.Value = e.appendValue(b[len(b):])
	}
	return r
}

func (e *Entry) appendValue(b []byte) []byte {
	v, snapshot := &e.value, e.recordType == snapshotType
	b = kbin.AppendInt16(b, valueVersion)
	b = kbin.AppendInt32(b, v.snapshotEpoch)
	if snapshot {
		b = kbin.AppendInt32(b, v.StateEpoch)
	}
	b = kbin.AppendInt32(b, v.LeaderEpoch)
	b = kbin.AppendInt64(b, v.StartOffset)
	if snapshot {
		b = kbin.AppendInt64(b, v.created)
		b = kbin.AppendInt64(b, v.written)
	}
	b = kbin.AppendCompactArrayLen(b, len(v.Batches))
	for _, batch := range v.Batches {
		b = kbin.AppendInt64(b, batch.First)
		b = kbin.AppendInt64(b, batch.Last)
		b = kbin.AppendInt8(b, int8(batch.State))
		b = kbin.AppendInt16(b, batch.DeliveryCount)
		b = append(b, 0) // no tagged fields
	}
	if v.DeliveryCompleteCount == Unset {
		return append(b, 0)
	}
	b = append(b, 1, completeCountTag, 4) // one tagged field of four bytes
	return kbin.AppendInt32(b, v.DeliveryCompleteCount)
}

// Decode parses a record. The result does not refer to its bytes.
func Decode(r Record) (*Entry, error) {
	key := kbin.Reader{Src: r.Key}
	e := &Entry{recordType: key.Int16(), tombstone: r.Value == nil}
	if e.recordType != snapshotType && e.recordType != updateType {
		return nil, fmt.Errorf("%w: type %d is not known", ErrFormat, e.recordType)
	}
	e.Key = Key{Group: key.String(), TopicID: key.Uuid(), Partition: key.Int32()}
	if !key.Ok() || e.Key.Check() != nil {
		return nil, fmt.Errorf("%w: key %.100x is damaged", ErrFormat, r.Key)
	}
	if e.tombstone {
		return e, nil
	}
	in := kbin.Reader{Src: r.Value}
	if version := in.Int16(); version != valueVersion {
		return nil, fmt.Errorf("%w: version %d is not known", ErrFormat, version)
	}
	if !e.readValue(&in) {
		return nil, fmt.Errorf("%w: the value of %q is damaged", ErrFormat, e.Key)
	}
	return e, nil
}

func (e *Entry) readValue(in *kbin.Reader) bool {
	v, snapshot := &e.value, e.recordType == snapshotType
	v.snapshotEpoch = in.Int32()
	if snapshot {
		v.StateEpoch = in.Int32()
	}
	v.LeaderEpoch, v.StartOffset = in.Int32(), in.Int64()
	if snapshot {
		v.created, v.written = in.Int64(), in.Int64()
	}
	count := int(in.CompactArrayLen())
	if count < 0 || count > len(in.Src)/batchSize {
		return false
	}
	batches := make([]Batch, 0, count)
	for range count {
		b := Batch{First: in.Int64(), Last: in.Int64(), State: DeliveryState(in.Int8()), DeliveryCount: in.Int16()}
		_ = readTags(in, 0) // a batch has none that is known
		if b.valid() {      // Kafka stores what it is given
			batches = append(batches, b)
		}
	}
	v.Batches, v.DeliveryCompleteCount = normalize(batches, v.StartOffset), Unset
	if field := readTags(in, completeCountTag); field != nil {
		tagged := kbin.Reader{Src: field}
		v.DeliveryCompleteCount = tagged.Int32()
		return in.Ok() && tagged.Ok()
	}
	return in.Ok()
}

// readTags reads a section of tagged fields, and returns the one with the wanted tag or nil.
func readTags(in *kbin.Reader, wanted uint32) (field []byte) {
	for n := in.Uvarint(); n > 0 && in.Ok(); n-- {
		tag := in.Uvarint()
		if b := in.Span(int(in.Uvarint())); tag == wanted {
			field = b
		}
	}
	return field
}
