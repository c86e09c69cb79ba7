package grouprecord

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"

	"gregor/broker/internal/coordinator/groupcoord/group"
)

// Type is the first field of a key.
type Type int16

// The types of records, each with the type of its value.
const (
	ConsumerGroupType       Type = 3  // ConsumerGroup
	ConsumerTopicsType      Type = 4  // Kafka before 4.1 wrote values; they are not needed
	ConsumerMemberType      Type = 5  // ConsumerMember
	ConsumerTargetEpochType Type = 6  // TargetEpoch
	ConsumerTargetType      Type = 7  // Target
	ConsumerCurrentType     Type = 8  // Current
	ShareMemberType         Type = 10 // ShareMember
	ShareGroupType          Type = 11 // ShareGroup
	ShareTargetEpochType    Type = 12 // TargetEpoch
	ShareTargetType         Type = 13 // Target
	ShareCurrentType        Type = 14 // ShareCurrent
	SharePartitionsType     Type = 15 // SharePartitions
	ConsumerRegexType       Type = 16 // Regex
	StreamsGroupType        Type = 17 // StreamsGroup
	StreamsMemberType       Type = 19 // StreamsMember
	StreamsTargetEpochType  Type = 20 // TargetEpoch
	StreamsTargetType       Type = 21 // StreamsTarget
	StreamsCurrentType      Type = 22 // StreamsCurrent
	StreamsTopologyType     Type = 23 // StreamsTopology
)

// Consumer reports whether the record belongs to a consumer group.
func (t Type) Consumer() bool {
	return t >= ConsumerGroupType && t <= ConsumerCurrentType || t == ConsumerRegexType
}

// Share reports whether the record belongs to a share group.
func (t Type) Share() bool { return t >= ShareMemberType && t <= SharePartitionsType }

// Streams reports whether the record belongs to a streams group.
func (t Type) Streams() bool {
	return t == StreamsGroupType || t >= StreamsMemberType && t <= StreamsTopologyType
}

func (t Type) hasName() bool {
	switch t {
	case ConsumerMemberType, ConsumerTargetType, ConsumerCurrentType, ConsumerRegexType,
		ShareMemberType, ShareTargetType, ShareCurrentType,
		StreamsMemberType, StreamsTargetType, StreamsCurrentType:
		return true
	}
	return false
}

// Key is the key of a record.
type Key struct {
	Type  Type
	Group string
	// Name is the member id, or the regular expression of ConsumerRegexType. It is empty for a whole group.
	Name string
}

// ParseKey reads a key. If it is not of a consumer, share or streams group, only Type is set.
func ParseKey(b []byte) (Key, error) {
	if len(b) < 2 {
		return Key{}, fmt.Errorf("%w: key of %d bytes", group.ErrFormat, len(b))
	}
	k := Key{Type: Type(binary.BigEndian.Uint16(b))}
	if !k.Type.Consumer() && !k.Type.Share() && !k.Type.Streams() {
		return k, nil
	}
	r := kbin.Reader{Src: b[2:]}
	if k.Group = r.String(); k.Type.hasName() {
		k.Name = r.String()
	}
	if !r.Ok() {
		return Key{}, fmt.Errorf("%w: key of type %d is cut short", group.ErrFormat, k.Type)
	}
	return k, nil
}

// Encode returns the key's bytes. Group and Name must not be longer than MaxNameLength.
func (k Key) Encode() []byte {
	b := kbin.AppendInt16(make([]byte, 0, 6+len(k.Group)+len(k.Name)), int16(k.Type))
	if b = kbin.AppendString(b, k.Group); k.Type.hasName() {
		b = kbin.AppendString(b, k.Name)
	}
	return b
}

// Value is the value of a record.
type Value interface{ Encode() []byte }

// Record returns the record with this key and a value.
func (k Key) Record(v Value) group.Record { return group.Record{Key: k.Encode(), Value: v.Encode()} }

// Tombstone returns the record that deletes this key.
func (k Key) Tombstone() group.Record { return group.Record{Key: k.Encode()} }

// Replay sets *v to the value of a record, or to deleted for a tombstone. After an error, *v is unchanged.
func Replay[V any, P interface {
	*V
	Decode([]byte) error
}](v P, value []byte, deleted V) error {
	decoded := deleted
	if value != nil {
		if err := P(&decoded).Decode(value); err != nil {
			return err
		}
	}
	*v = decoded
	return nil
}
