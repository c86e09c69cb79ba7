package protocol

import "github.com/twmb/franz-go/pkg/kmsg"

// Apache Kafka numbers its tagged fields from 0, and ignores these. A number has to be unique only within one message.

// The tags of an ApiVersions response to another broker.
const (
	// ClockTag has the broker's clock in Unix milliseconds.
	ClockTag = 0x6772
	// StorageTag has the level and the cause of a storage fault, one byte each.
	StorageTag = 0x6773
	// ReplacedTag has the ids, four bytes each, of the brokers that cannot store records and no longer lead.
	ReplacedTag = 0x6774
	// ReachTag has, for each registered broker, its id in four bytes and one byte that is 1 if it is silent.
	// In the broker's own entry, that byte is 2 if no controller has reached it since its start.
	ReachTag = 0x6775
	// PaceTag has one byte that is 1 if the broker asks the others to time their disks, and then as int64s the
	// nanoseconds that its own probe takes and the bytes that it writes in a second.
	PaceTag = 0x6776
	// PausedTag has the byte 1, and is present if the broker's process has just stood still.
	PausedTag = 0x6777
	// PaddingTag makes a heartbeat fill a packet. The response is padded under the same tag, but never to a larger size.
	PaddingTag = 0x677f
)

// The tags of OffsetForLeaderEpoch.
const (
	// PurgeTag has a replica.PurgeQuery in a partition of the request, and the reply in that of the response.
	PurgeTag = 0x6770
	// PrepareTag makes the request one to prepare a transfer of leadership.
	PrepareTag = 0x6772
	// SeedTag asks for a log.Seed in a partition of the request, and has it in that of the response. Kafka's
	// followers read the same from the remote store. The leader's own is sure to fit its log, also after an unclean
	// election, and is available while the store is not.
	SeedTag = 0x6774
)

// HurryEpoch is the session epoch of a follower's Fetch that only asks the leader to respond to the waiting fetch of
// that session now. Every broker rejects it as invalid and keeps the session.
const HurryEpoch = -2

// The tags of Fetch, with which a follower fetches while it syncs.
const (
	// BacklogTag has the byte 1. In a follower's full request, it asks for the same tag in each response of the session
	// whose records were there before the request. A leader that sends it understands ReadOffsetTag.
	BacklogTag = 0x6772
	// ReadOffsetTag has, in a partition of the request, the int64 offset to read from. The fetch offset is then only
	// the follower's claim.
	ReadOffsetTag = 0x6773
)

// ExpiredBelowTag has, in a partition of a Fetch response to a follower, the int64 offset below which the producers
// have expired. It is sent only with records from below that offset.
const ExpiredBelowTag = 0x6774

// TrimmedBelowTag has, in a partition of a Fetch response to a follower, the int64 offset of the last DeleteRecords. It
// tells a log start that a trim has moved from one that retention has moved. It is sent at the beginning of a session,
// and until the follower has that start.
const TrimmedBelowTag = 0x6775

// SkipsTag has the byte 1 in a partition of a ListOffsets request. If the log has skipped offsets, that partition of the
// response has them under the same tag; see skipped.Ranges.Encode.
const SkipsTag = 0x6773

// EndedTag has the byte 1 in a coordinator's WriteTxnMarkers. A partition of the response then describes, under the
// same tag, the records that its marker has ended; see txncoord's openRecords.
const EndedTag = 0x6773

// The tags of DescribeAcls. They need the same right as listing the ACLs, and the response has JSON under the same tag.
const (
	// ExplainACLTag turns the filter into a question. Its name, principal and operation are required; its host is not.
	ExplainACLTag = 0x6772
	// DenialsTag asks for the recent denials of one broker.
	DenialsTag = 0x6773
)

// The tags of requests that have only one.
const (
	// LogEndTag makes ListOffsets return the end of any replica's log. Each partition of the response has its high
	// watermark under the same tag, as an int64.
	LogEndTag = 0x6772
	// LeaderTag names the leader that ElectLeaders is to elect, as an int32. The response repeats it.
	LeaderTag = 0x6772
	// OriginTag tells the controller why a broker sends CreateTopics.
	OriginTag = 0x6772
	// AbortConditionTag limits a request that aborts a transaction to the one that the user saw; see abort.go.
	AbortConditionTag = 0x6772
)

// Tagged returns the value of a tag, or nil.
func Tagged(tags *kmsg.Tags, tag uint32) (value []byte) {
	tags.Each(func(t uint32, v []byte) {
		if t == tag {
			value = v
		}
	})
	return value
}
