package consumergroup

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
	"gregor/internal/config"
)

// Environment is what a group needs to know of the broker. Its methods must not block.
type Environment interface {
	// Topic returns a topic, or nil if there is none of that name. The result never changes.
	Topic(name string) *assignor.Topic
	// TopicName returns the name of the topic with an id.
	TopicName(id [16]byte) (string, bool)
	// Settings returns the group's current configuration.
	Settings() *config.ConsumerGroup
	// History returns the record of the group's rebalances. It outlasts a Group that is built again.
	History() *grouphistory.Log
}

// initialEpoch is the group epoch and the assignment epoch of a group that has not stored them yet.
const initialEpoch = 1

// Group is one consumer group.
type Group struct {
	id  string
	env Environment

	// What the records hold.
	exists  bool
	epoch   grouprecord.ConsumerGroup
	target  grouprecord.TargetEpoch
	members *memberset.Set[*member]
	matches map[string][]string // the sorted topics of each regular expression that has been resolved

	// Indexes of the above.
	owners    memberset.Counts[assignor.Partition] // assigned or pending revocation
	topics    memberset.Counts[string]             // named by members or matched by regular expressions
	regexes   memberset.Counts[string]             // subscribed to, resolved or not
	assignors memberset.Counts[string]             // requested by members
	protocols memberset.Counts[string]             // supported by classic members
	stable    memberset.Counts[int32]              // members with nothing to revoke or wait for, by their epoch
	classic   int                                  // members that use the classic protocol

	metadata   metadata
	resolution resolution
	reason     string // why the group epoch was last raised, for the log
	unbalanced bool   // the targets come from a classic group whose rebalance was not finished
}

// New returns a group that does not exist until a member joins it or a record is replayed.
func New(id string, env Environment) *Group {
	return &Group{
		id:        id,
		env:       env,
		epoch:     grouprecord.ConsumerGroup{Epoch: initialEpoch},
		target:    grouprecord.TargetEpoch{Epoch: initialEpoch},
		members:   memberset.New[*member]("consumer", id),
		matches:   make(map[string][]string),
		owners:    make(memberset.Counts[assignor.Partition]),
		topics:    make(memberset.Counts[string]),
		regexes:   make(memberset.Counts[string]),
		assignors: make(memberset.Counts[string]),
		protocols: make(memberset.Counts[string]),
		stable:    make(memberset.Counts[int32]),
	}
}

// MemberCount returns the number of members, including static members that have left for a while.
func (g *Group) MemberCount() int { return g.members.Len() }

// HasMember reports whether a member has this id.
func (g *Group) HasMember(id string) bool { return g.members.ByID[id] != nil }

// Subscribed reports whether a member subscribes to a topic, by name or by regular expression.
func (g *Group) Subscribed(topic string) bool { return g.topics[topic] > 0 }

// step is one event: its time and what it causes.
type step struct {
	group.Instant
	records    []group.Record
	rebalances []group.Rebalance
}

func (g *Group) write(s *step, t grouprecord.Type, name string, v grouprecord.Value) {
	g.exists = true
	s.records = append(s.records, grouprecord.Key{Type: t, Group: g.id, Name: name}.Record(v))
}

func (g *Group) writeTombstone(s *step, t grouprecord.Type, name string) {
	s.records = append(s.records, grouprecord.Key{Type: t, Group: g.id, Name: name}.Tombstone())
}

// effects ends an event.
func (g *Group) effects(s *step) group.Effects {
	e := group.Effects{Rebalances: s.rebalances}
	if len(s.records) > 0 {
		e.Writes = []group.Write{{Records: s.records}}
		g.endIfSettled(s)
	}
	return e
}

// reply ends an event that is a request.
func (g *Group) reply(s *step, to group.Waiter, response kmsg.Response) group.Effects {
	e := g.effects(s)
	if to != nil {
		e.Replies = []group.Reply{{To: to, Response: response}}
	}
	return e
}

func millis(ms int32) time.Duration { return time.Duration(ms) * time.Millisecond }

// text returns the value of a nullable string, which is empty for null.
func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// nullable returns a copy of s, or nil if it is empty.
func nullable(s string) *string {
	if s == "" {
		return nil
	}
	return new(strings.Clone(s))
}
