package grouprecord

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kbin"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
)

// ConsumerGroup is the epoch of a consumer group.
type ConsumerGroup struct {
	Epoch        int32
	MetadataHash int64 // see assignor.MetadataHash
}

// Encode returns the value's bytes.
func (v ConsumerGroup) Encode() []byte {
	return appendInt64Tag(kbin.AppendInt32(newValue(), v.Epoch), v.MetadataHash)
}

// Decode reads the value.
func (v *ConsumerGroup) Decode(b []byte) error {
	return decode(b, "consumer group", func(r *reader) {
		*v = ConsumerGroup{Epoch: r.Int32()}
		r.tags(func(r *reader) { v.MetadataHash = r.Int64() })
	})
}

// ConsumerMember is who a member of a consumer group is, and what it subscribes to.
type ConsumerMember struct {
	InstanceID, RackID     *string
	ClientID, ClientHost   string
	Topics                 []string
	Regex                  *string // Kafka writes an empty string for none
	RebalanceTimeoutMillis int32
	Assignor               *string
	Classic                *ClassicMember // nil unless the member uses the classic protocol
}

// ClassicMember is what a member that uses the classic protocol sent in its JoinGroup.
type ClassicMember struct {
	SessionTimeoutMillis int32
	Protocols            []ClassicProtocol
}

// ClassicProtocol is an assignor that a classic member supports, with its subscription.
type ClassicProtocol struct {
	Name     string
	Metadata []byte
}

// Encode returns the value's bytes.
func (v ConsumerMember) Encode() []byte {
	b := kbin.AppendCompactNullableString(newValue(), v.InstanceID)
	b = kbin.AppendCompactNullableString(b, v.RackID)
	b = kbin.AppendCompactString(b, v.ClientID)
	b = kbin.AppendCompactString(b, v.ClientHost)
	b = appendArray(b, v.Topics, kbin.AppendCompactString)
	b = kbin.AppendCompactNullableString(b, v.Regex)
	b = kbin.AppendInt32(b, v.RebalanceTimeoutMillis)
	b = kbin.AppendCompactNullableString(b, v.Assignor)
	// Null must be written out: without the tag, Kafka would read an empty classic member.
	if v.Classic == nil {
		return appendTags(b, []byte{0})
	}
	classic := kbin.AppendInt32([]byte{1}, v.Classic.SessionTimeoutMillis)
	classic = appendArray(classic, v.Classic.Protocols, func(b []byte, p ClassicProtocol) []byte {
		return appendNoTags(kbin.AppendCompactBytes(kbin.AppendCompactString(b, p.Name), p.Metadata))
	})
	return appendTags(b, appendNoTags(classic))
}

// Decode reads the value.
func (v *ConsumerMember) Decode(b []byte) error {
	return decode(b, "consumer group member", func(r *reader) {
		*v = ConsumerMember{
			InstanceID:             r.CompactNullableString(),
			RackID:                 r.CompactNullableString(),
			ClientID:               r.CompactString(),
			ClientHost:             r.CompactString(),
			Topics:                 readArray(r, r.CompactString),
			Regex:                  r.CompactNullableString(),
			RebalanceTimeoutMillis: r.Int32(),
			Assignor:               r.CompactNullableString(),
		}
		r.tags(func(r *reader) { v.Classic = r.classicMember() })
	})
}

func (r *reader) classicMember() *ClassicMember {
	if r.Uvarint() == 0 {
		return nil
	}
	m := &ClassicMember{SessionTimeoutMillis: r.Int32()}
	m.Protocols = readArray(r, func() ClassicProtocol {
		p := ClassicProtocol{Name: r.CompactString(), Metadata: bytes.Clone(r.CompactBytes())}
		r.tags(nil)
		return p
	})
	r.tags(nil)
	return m
}

// MemberState is how far a member has come towards its target.
type MemberState int8

// The states of a member. A member of a share group is always stable.
const (
	Stable               MemberState = 0
	UnrevokedPartitions  MemberState = 1
	UnreleasedPartitions MemberState = 2
	UnknownState         MemberState = 127
)

// Current is what a member of a consumer group owns.
type Current struct {
	Epoch, PreviousEpoch int32
	State                MemberState
	Assigned, Pending    assignor.Assignment // Pending is to be revoked
	// AssignedAt has the epoch at which each partition of both sets was assigned (KIP-1251). A partition that is
	// missing, as in records of older versions of Kafka, counts as assigned at the member's epoch.
	AssignedAt map[assignor.Partition]int32
}

// AssignmentEpoch returns the epoch at which a partition of the member was assigned.
func (v *Current) AssignmentEpoch(p assignor.Partition) int32 {
	if epoch, ok := v.AssignedAt[p]; ok {
		return epoch
	}
	return max(v.Epoch, 0) // a static member that has left is at -2
}

// Encode returns the value's bytes.
func (v Current) Encode() []byte {
	b := kbin.AppendInt32(kbin.AppendInt32(newValue(), v.Epoch), v.PreviousEpoch)
	b = kbin.AppendInt8(b, int8(v.State))
	var epochs []byte
	appendTopic := func(b []byte, t assignor.TopicPartitions) []byte {
		epochs = appendArray(epochs[:0], t.Partitions, func(b []byte, index int32) []byte {
			return kbin.AppendInt32(b, v.AssignmentEpoch(assignor.Partition{Topic: t.Topic, Index: index}))
		})
		return appendTags(appendArray(kbin.AppendUuid(b, t.Topic), t.Partitions, kbin.AppendInt32), epochs)
	}
	return appendNoTags(appendArray(appendArray(b, v.Assigned, appendTopic), v.Pending, appendTopic))
}

// Decode reads the value.
func (v *Current) Decode(b []byte) error {
	return decode(b, "current assignment", func(r *reader) {
		*v = Current{Epoch: r.Int32(), PreviousEpoch: r.Int32(), State: MemberState(r.Int8())}
		v.AssignedAt = make(map[assignor.Partition]int32)
		readTopic := func() assignor.TopicPartitions {
			t := assignor.TopicPartitions{Topic: r.Uuid(), Partitions: readArray(r, r.Int32)}
			for i, epoch := range r.assignmentEpochs(len(t.Partitions), v.Epoch) {
				v.AssignedAt[assignor.Partition{Topic: t.Topic, Index: t.Partitions[i]}] = epoch
			}
			return t
		}
		v.Assigned = assignor.NewAssignment(readArray(r, readTopic))
		v.Pending = assignor.NewAssignment(readArray(r, readTopic))
		r.tags(nil)
	})
}

// Regex is the topics that a regular expression matched.
type Regex struct {
	Topics    []string
	Version   int64 // of the metadata that it was matched against
	Timestamp int64 // in Unix milliseconds
}

// Encode returns the value's bytes.
func (v Regex) Encode() []byte {
	b := appendArray(newValue(), v.Topics, kbin.AppendCompactString)
	return appendNoTags(kbin.AppendInt64(kbin.AppendInt64(b, v.Version), v.Timestamp))
}

// Decode reads the value.
func (v *Regex) Decode(b []byte) error {
	return decode(b, "resolved regular expression", func(r *reader) {
		*v = Regex{Topics: readArray(r, r.CompactString), Version: r.Int64(), Timestamp: r.Int64()}
		r.tags(nil)
	})
}
