package grouprecord

import (
	"github.com/twmb/franz-go/pkg/kbin"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
)

// ShareGroup is the epoch of a share group.
type ShareGroup struct {
	Epoch        int32
	MetadataHash int64 // see assignor.MetadataHash
}

// Encode returns the value's bytes.
func (v ShareGroup) Encode() []byte {
	return appendNoTags(kbin.AppendInt64(kbin.AppendInt32(newValue(), v.Epoch), v.MetadataHash))
}

// Decode reads the value.
func (v *ShareGroup) Decode(b []byte) error {
	return decode(b, "share group", func(r *reader) {
		*v = ShareGroup{Epoch: r.Int32(), MetadataHash: r.Int64()}
		r.tags(nil)
	})
}

// ShareMember is who a member of a share group is, and what it subscribes to.
type ShareMember struct {
	RackID               *string
	ClientID, ClientHost string
	Topics               []string
}

// Encode returns the value's bytes.
func (v ShareMember) Encode() []byte {
	b := kbin.AppendCompactNullableString(newValue(), v.RackID)
	b = kbin.AppendCompactString(kbin.AppendCompactString(b, v.ClientID), v.ClientHost)
	return appendNoTags(appendArray(b, v.Topics, kbin.AppendCompactString))
}

// Decode reads the value.
func (v *ShareMember) Decode(b []byte) error {
	return decode(b, "share group member", func(r *reader) {
		*v = ShareMember{
			RackID:     r.CompactNullableString(),
			ClientID:   r.CompactString(),
			ClientHost: r.CompactString(),
			Topics:     readArray(r, r.CompactString),
		}
		r.tags(nil)
	})
}

// ShareCurrent is what a member of a share group has been assigned.
type ShareCurrent struct {
	Epoch, PreviousEpoch int32
	State                MemberState
	Assigned             assignor.Assignment
}

// Encode returns the value's bytes.
func (v ShareCurrent) Encode() []byte {
	b := kbin.AppendInt32(kbin.AppendInt32(newValue(), v.Epoch), v.PreviousEpoch)
	return appendNoTags(appendAssignment(kbin.AppendInt8(b, int8(v.State)), v.Assigned))
}

// Decode reads the value.
func (v *ShareCurrent) Decode(b []byte) error {
	return decode(b, "share assignment", func(r *reader) {
		*v = ShareCurrent{
			Epoch:         r.Int32(),
			PreviousEpoch: r.Int32(),
			State:         MemberState(r.Int8()),
			Assigned:      r.assignment(),
		}
		r.tags(nil)
	})
}

// SharePartitions lists the partitions for which a share group has state in the share coordinator.
type SharePartitions struct {
	Initializing, Initialized []ShareTopic
	Deleting                  []ShareTopic // without Partitions
}

// ShareTopic is a topic of a share group.
type ShareTopic struct {
	ID         [16]byte
	Name       string
	Partitions []int32
}

// Encode returns the value's bytes.
func (v SharePartitions) Encode() []byte {
	withPartitions := func(b []byte, t ShareTopic) []byte {
		b = kbin.AppendCompactString(kbin.AppendUuid(b, t.ID), t.Name)
		return appendNoTags(appendArray(b, t.Partitions, kbin.AppendInt32))
	}
	b := appendArray(newValue(), v.Initializing, withPartitions)
	b = appendArray(b, v.Initialized, withPartitions)
	return appendNoTags(appendArray(b, v.Deleting, func(b []byte, t ShareTopic) []byte {
		return appendNoTags(kbin.AppendCompactString(kbin.AppendUuid(b, t.ID), t.Name))
	}))
}

// Decode reads the value.
func (v *SharePartitions) Decode(b []byte) error {
	return decode(b, "share group partitions", func(r *reader) {
		topics := func(withPartitions bool) []ShareTopic {
			return readArray(r, func() ShareTopic {
				t := ShareTopic{ID: r.Uuid(), Name: r.CompactString()}
				if withPartitions {
					t.Partitions = readArray(r, r.Int32)
				}
				r.tags(nil)
				return t
			})
		}
		*v = SharePartitions{Initializing: topics(true), Initialized: topics(true), Deleting: topics(false)}
		r.tags(nil)
	})
}
