package groupcoord

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
)

// kind is the type of a group, by the name that ListGroups gives it.
type kind string

const (
	classicKind  kind = "classic"
	consumerKind kind = "consumer"
	shareKind    kind = "share"
	streamsKind  kind = "streams"
)

// kindOf returns the kind of group that has records of type t, or "" if it is not a modern one.
func kindOf(t grouprecord.Type) kind {
	switch {
	case t.Consumer():
		return consumerKind
	case t.Share():
		return shareKind
	case t.Streams():
		return streamsKind
	}
	return ""
}

// modernGroup is the membership of a group that is not classic. As in Kafka, such a group is stored as a record for
// each of its parts. It changes its memory at once and knows nothing of durability: see machine.update.
type modernGroup interface {
	kind() kind
	// state returns the name of the group's state.
	state() string
	MemberCount() int
	HasMember(id string) bool

	// Replay takes over a record of a group that has had no event, and Loaded follows the last one.
	Replay(key grouprecord.Key, value []byte) error
	Loaded(at group.Instant) group.Effects
	Next() time.Duration
	Tick(at group.Instant) group.Effects
	// TopicsChanged reports that a topic may have changed since the last event.
	TopicsChanged()
	Status(at group.Instant) grouphistory.Status

	offsetRules
}

// offsetRules are the parts of group.Membership in which the kinds of modern group differ.
type offsetRules interface {
	AdmitCommit(at group.Instant, c *group.Commit, transactional bool) *kerr.Error
	// usesTopic reports whether the members may need the offsets of a topic.
	usesTopic(topic string) bool
	Abandoned() bool
}

// committingGroup is a modern group whose members commit offsets: a consumer group or a streams group.
type committingGroup interface {
	CheckFetch(memberID *string, epoch int32) *kerr.Error
	Subscribed(topic string) bool
}

// newModern returns a group of kind k without any state.
func (m *machine) newModern(k kind) modernGroup {
	switch k {
	case consumerKind:
		return m.newConsumerGroup()
	case shareKind:
		return m.newShareGroup()
	}
	return m.newStreamsGroup()
}

// modernMembership is a machine's modern group as the membership of its Store.
type modernMembership struct {
	modernGroup
	m *machine
}

// AdmitCommit implements group.Membership.
func (g modernMembership) AdmitCommit(at group.Instant, c *group.Commit, transactional bool) *kerr.Error {
	if c.Version == ownCommit && g.kind() != shareKind {
		return nil
	}
	return g.modernGroup.AdmitCommit(at, c, transactional)
}

// RetentionStart implements group.Membership, by the rules of a classic group.
func (g modernMembership) RetentionStart(topic string, committed int64) (int64, bool) {
	if g.MemberCount() == 0 {
		return g.m.epochTime, g.Abandoned()
	}
	return committed, !g.usesTopic(topic)
}

// CommitsUndone implements group.Membership. A modern group exists without offsets.
func (modernMembership) CommitsUndone() {}

// CheckDelete implements group.Membership.
func (g modernMembership) CheckDelete() *kerr.Error {
	if g.MemberCount() > 0 {
		return kerr.NonEmptyGroup
	}
	return nil
}

// BeginDelete implements group.Membership.
func (g modernMembership) BeginDelete() []group.Record {
	return g.m.records.tombstones(g.m.ID(), g.kind())
}

// Deleted implements group.Membership.
func (g modernMembership) Deleted() {
	g.m.setClassic(g.m.NewClassic(group.Instant{}))
	g.m.records = nil
}
