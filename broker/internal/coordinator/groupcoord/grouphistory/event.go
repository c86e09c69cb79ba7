package grouphistory

import (
	"fmt"
	"strings"
	"time"
)

// MaxText limits the bytes that are kept of each text that a client has chosen.
const MaxText = 255

// Instant is the shape of group.Instant: a monotonic clock for durations, and Unix milliseconds.
type Instant = struct {
	Timer time.Duration
	Wall  int64
}

// Member identifies a member. The zero value is nobody.
type Member struct{ ID, InstanceID, ClientID, Host string }

// Bounded returns m with each text cut to MaxText.
func (m Member) Bounded() Member {
	return Member{cut(m.ID), cut(m.InstanceID), cut(m.ClientID), cut(m.Host)}
}

// cut copies the start of a long text, so that the rest can be freed.
func cut(s string) string {
	if len(s) <= MaxText {
		return s
	}
	return strings.Clone(s[:MaxText])
}

// Kind is a kind of event.
type Kind string

// What a member did, or what was done to it.
const (
	Joined          Kind = "joined"
	Rejoined        Kind = "rejoined" // with nothing new, which only the leader of a classic group can do
	NewMetadata     Kind = "new_metadata"
	NewSubscription Kind = "new_subscription"
	NewAssignor     Kind = "new_assignor"
	Left            Kind = "left"
	PollTimeout     Kind = "poll_timeout" // it left, and gave that as its reason
	Removed         Kind = "removed"      // by an administrator
	Disconnected    Kind = "disconnected"
	JoinExpired     Kind = "join_expired" // a new member has waited too long for the others
	NoRoom          Kind = "no_room"
	Away            Kind = "away" // a static member left and means to come back
	Replaced        Kind = "replaced"
	Fenced          Kind = "fenced"
	SessionTimeout  Kind = "session_timeout"
	JoinTimeout     Kind = "join_timeout"
	SyncTimeout     Kind = "sync_timeout"
	RevokeTimeout   Kind = "revoke_timeout"
	WarmedUp        Kind = "warmed_up" // a member of a streams group is ready to take over a task
	OtherTopology   Kind = "other_topology"
	Shutdown        Kind = "shutdown" // it asked all instances of its application to stop
)

// What happened to the topics or to the group as a whole.
const (
	TopicCreated   Kind = "topic_created"
	TopicGrew      Kind = "topic_grew"
	TopicDeleted   Kind = "topic_deleted"
	TopicsChanged  Kind = "topics_changed" // in any other way
	NewMatches     Kind = "new_matches"
	NewSettings    Kind = "new_settings"
	Initialized    Kind = "partitions_initialized"
	Reinitialized  Kind = "partitions_reinitialized"
	OffsetsAltered Kind = "offsets_altered"
	TooLarge       Kind = "too_large"
	Upgraded       Kind = "upgraded"
	Downgraded     Kind = "downgraded"
	WriteFailed    Kind = "write_failed"
	Loaded         Kind = "loaded"
)

// IsTimeout reports whether the coordinator has dropped the member because it did not act in time.
func (k Kind) IsTimeout() bool {
	return k == SessionTimeout || k == JoinTimeout || k == SyncTimeout || k == RevokeTimeout
}

// Event is something that happened to a group. Only the fields that apply to its kind are set.
type Event struct {
	Kind   Kind
	At     int64 // Unix milliseconds; set by the Log
	Member Member
	Reason string        // in the client's own words (KIP-800)
	Limit  time.Duration // the timeout that the member has missed

	Topic      string
	Partitions int32 // that the topic has now
}

// ByClient returns an event for a request that may give a reason.
func ByClient(k Kind, m Member, reason *string) Event {
	e := Event{Kind: k, Member: m}
	if reason != nil {
		e.Reason = strings.Clone((*reason)[:min(len(*reason), MaxText)])
	}
	return e
}

// Leave returns the event for one entry of a LeaveGroup request, without its Member. Members and administrators send
// the same request. They are told apart by the member id, which only an administrator omits, and by the reasons that
// Kafka's own clients give.
func Leave(requestedID string, reason *string) Event {
	e := ByClient(Left, Member{}, reason)
	switch {
	case requestedID == "", strings.Contains(e.Reason, "removed by an admin"):
		e.Kind = Removed
	case strings.Contains(e.Reason, "poll timeout has expired"):
		e.Kind = PollTimeout
	}
	return e
}

// String describes the event for the broker's log.
func (e Event) String() string {
	text := e.What()
	if e.Member.ID != "" {
		text = fmt.Sprintf("member %.255s %s", e.Member.ID, text)
	}
	if e.Reason != "" {
		text += " (" + e.Reason + ")"
	}
	return text
}

// What describes the event. If it has a member, the text continues a sentence that begins with that member.
func (e Event) What() string {
	if e.Member.ID != "" {
		return e.Kind.ofMember()
	}
	topic := "a topic"
	if e.Topic != "" {
		topic = fmt.Sprintf("topic %q", e.Topic)
	}
	switch e.Kind {
	case TopicCreated:
		return topic + " was created"
	case TopicGrew:
		if e.Topic == "" {
			return "a topic got more partitions"
		}
		return fmt.Sprintf("%s grew to %d partitions", topic, e.Partitions)
	case TopicDeleted:
		return topic + " was deleted"
	case TopicsChanged:
		return "the subscribed topics changed"
	case NewSettings:
		return "the settings of the assignor changed"
	case NewMatches:
		return "the topics of a regular expression changed"
	case Initialized:
		return "new partitions became ready for the group"
	case Reinitialized:
		return "the share coordinator had to be asked again to prepare partitions"
	case OffsetsAltered:
		return "an administrator altered the offsets"
	case TooLarge:
		return "the group exceeded group.max.size"
	case Upgraded:
		return "the group moved to the consumer protocol"
	case Downgraded:
		return "the group went back to the classic protocol"
	case WriteFailed:
		return "a change of the group could not be stored"
	case Loaded:
		return "the group was loaded during a rebalance"
	}
	return string(e.Kind)
}

func (k Kind) ofMember() string {
	switch k {
	case NewMetadata:
		return "rejoined with new metadata"
	case NewSubscription:
		return "changed its subscription"
	case NewAssignor:
		return "changed the group's assignor"
	case PollTimeout:
		return "left because it had not polled within max.poll.interval.ms"
	case Removed:
		return "was removed by an administrator"
	case Disconnected:
		return "disconnected while joining"
	case JoinExpired:
		return "had to join again after waiting too long for the others"
	case NoRoom:
		return "was removed because the group exceeded group.max.size"
	case Away:
		return "left for a restart"
	case Replaced:
		return "replaced the static member with the same instance id"
	case WarmedUp:
		return "finished warming up a task"
	case OtherTopology:
		return "was refused for a changed topology"
	case Shutdown:
		return "asked the whole application to shut down"
	case Fenced:
		return "was fenced"
	case SessionTimeout:
		return "sent no heartbeat within its session timeout"
	case JoinTimeout:
		return "did not rejoin within the rebalance timeout"
	case SyncTimeout:
		return "sent no SyncGroup within the rebalance timeout"
	case RevokeTimeout:
		return "did not give up its partitions within its rebalance timeout"
	}
	return string(k) // joined, rejoined or left
}
