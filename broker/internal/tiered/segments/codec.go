package segments

import (
	"bytes"
	"errors"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/controller"
	"gregor/log"
)

// frameVersion precedes the API key and the version of each record.
const frameVersion = 1

// Tagged fields. The first is Kafka's, which skips the others.
const (
	tagTxnIndexEmpty = 0
	tagLastBatchCRC  = 10000
	tagLeader        = 10001
	tagPurges        = 10002 // has no content, and follows tagLeader
)

var errDamaged = errors.New("the record of a remote segment is damaged")

// Encode returns the record as it is stored.
func (r Record) Encode() []byte {
	s := r.Segment
	b := append(make([]byte, 0, 128+len(r.Partition.Topic)), frameVersion, byte(r.Kind), 0)
	b = kbin.AppendUuid(kbin.AppendCompactString(b, r.Partition.Topic), r.Partition.TopicID)
	b = append(kbin.AppendInt32(b, r.Partition.Index), 0)
	if r.Kind != KindPartition {
		b = append(kbin.AppendUuid(b, s.ID), 0)
	}
	var tags kmsg.Tags
	if r.Kind == KindSegment {
		b = kbin.AppendInt64(kbin.AppendInt64(b, s.Start), s.End)
		b = kbin.AppendInt64(kbin.AppendInt64(kbin.AppendInt32(b, r.Broker), s.MaxTimestamp), r.Time)
		b = kbin.AppendCompactArrayLen(b, len(s.Epochs()))
		for _, e := range s.Epochs() {
			b = append(kbin.AppendInt64(kbin.AppendInt32(b, e.Epoch), e.Start), 0)
		}
		b = kbin.AppendInt32(b, s.Size)
		if s.TxnIndexEmpty {
			tags.Set(tagTxnIndexEmpty, []byte{1})
		}
		if s.LastBatchCRC != 0 {
			tags.Set(tagLastBatchCRC, kbin.AppendUint32(nil, s.LastBatchCRC))
		}
	} else {
		b = kbin.AppendInt64(kbin.AppendInt32(b, r.Broker), r.Time)
	}
	if r.Kind == KindPartition {
		b = append(b, byte(r.Deletion))
	} else {
		b = append(kbin.AppendCompactNullableBytes(b, s.CustomMetadata()), byte(s.State))
	}
	if r.Leader != nil {
		tags.Set(tagLeader, kbin.AppendInt64(kbin.AppendInt32(nil, r.Leader.Epoch), r.Leader.LogStart))
		if r.Leader.Purges {
			tags.Set(tagPurges, nil)
		}
	}
	return tags.AppendEach(kbin.AppendUvarint(b, uint32(tags.Len())))
}

// Decode reads a stored record. The result shares no memory with value.
func Decode(value []byte) (Record, error) {
	in := &kbin.Reader{Src: value}
	frame, key, version := in.Uvarint(), in.Uvarint(), in.Uvarint()
	if in.Ok() && (frame != frameVersion || key > uint32(KindPartition) || version != 0) {
		return Record{}, fmt.Errorf("a record has frame version %d, type %d and version %d, which this release cannot read",
			frame, key, version)
	}
	r := Record{Kind: Kind(key), Partition: Partition{in.CompactString(), in.Uuid(), in.Int32()}}
	s := &r.Segment
	skipTags(in)
	if r.Kind != KindPartition {
		s.ID = in.Uuid()
		skipTags(in)
	}
	if r.Kind == KindSegment {
		r.readSegment(in)
	} else {
		r.Broker, r.Time = in.Int32(), in.Int64()
	}
	if r.Kind == KindPartition {
		r.Deletion = Deletion(in.Int8())
	} else {
		s.setRare(s.Epochs(), bytes.Clone(in.CompactNullableBytes()))
		s.State = State(in.Int8())
	}
	if !r.readTags(in) || len(in.Src) > 0 || !r.possible() {
		return Record{}, errDamaged
	}
	return r, nil
}

func (r *Record) readSegment(in *kbin.Reader) {
	s := &r.Segment
	s.Start, s.End, r.Broker, s.MaxTimestamp, r.Time = in.Int64(), in.Int64(), in.Int32(), in.Int64(), in.Int64()
	s.CopiedAt = uint32(r.Time / 1000)
	var epochs []log.EpochStart
	for n := in.CompactArrayLen(); n > 0 && in.Ok(); n-- {
		epochs = append(epochs, log.EpochStart{Epoch: in.Int32(), Start: in.Int64()})
		skipTags(in)
	}
	s.SetEpochs(epochs)
	s.Size = in.Int32()
}

func skipTags(in *kbin.Reader) {
	for n := in.Uvarint(); n > 0 && in.Ok(); n-- {
		in.Uvarint()
		in.Span(int(in.Uvarint()))
	}
}

func (r *Record) readTags(in *kbin.Reader) bool {
	for n := in.Uvarint(); n > 0 && in.Ok(); n-- {
		tag := in.Uvarint()
		field := kbin.Reader{Src: in.Span(int(in.Uvarint()))}
		switch {
		case tag == tagTxnIndexEmpty && r.Kind == KindSegment:
			r.Segment.TxnIndexEmpty = field.Bool()
		case tag == tagLastBatchCRC && r.Kind == KindSegment:
			r.Segment.LastBatchCRC = field.Uint32()
		case tag == tagLeader:
			r.Leader = &Leader{Epoch: field.Int32(), LogStart: field.Int64()}
		case tag == tagPurges && r.Leader != nil:
			r.Leader.Purges = true
		}
		if !field.Ok() {
			return false
		}
	}
	return in.Ok()
}

// possible checks the values. The name of the topic matters because it becomes a part of object keys.
func (r *Record) possible() bool {
	s := r.Segment
	return controller.CheckName(r.Partition.Topic) == nil && r.Partition.Index >= 0 &&
		0 <= s.Start && s.Start <= s.End && s.End < math.MaxInt64 && s.Size >= 0 &&
		CopyStarted <= s.State && s.State <= DeleteFinished && DeletionMarked <= r.Deletion && r.Deletion <= DeletionFinished
}
