package sharegroup

import (
	"maps"
	"math"
	"slices"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/internal/config"
)

// never is the due time of a timer that is not running.
const never = time.Duration(math.MaxInt64)

// firstEpoch is the group epoch and the assignment epoch of a group without records.
const firstEpoch = 1

// Environment is what a group knows of its broker. A group calls it only during its own methods.
type Environment interface {
	// Topic returns the topic of that name, or nil. After a change the driver calls Group.TopicsChanged.
	Topic(name string) *assignor.Topic
	// Settings returns the group's current settings.
	Settings() *config.ShareGroup
	// History returns the record of the group's rebalances. It outlasts a Group that is built again.
	History() *grouphistory.Log
}

// Effects is what an event asks for. It has at most one write.
type Effects struct {
	group.Effects
	// Call is to be made once the write and all earlier ones are committed. It is usually nil.
	Call *Call
}

// State is the state of a group, by the name that Kafka gives it.
type State string

// The states of a group that exists.
const (
	Empty  State = "Empty"
	Stable State = "Stable"
)

func (s State) String() string { return string(s) }

// Group is one share group.
type Group struct {
	id  string
	env Environment

	epoch       int32
	hash        int64 // of the subscribed topics
	targetEpoch grouprecord.TargetEpoch
	members     map[string]*member
	topics      map[topicID]*topicState

	subscribers map[string]int // by topic name
	topicsStale bool           // the subscribed topics may have changed since hash was computed
	deleted     string         // a subscribed topic that was deleted since then
	unassigned  bool           // some initialized partitions are in no target
	nextExpiry  time.Duration  // no session ends before this
	reason      string         // for the last change of the epoch, for the log

	call  *Call // in progress, or nil
	retry retry
}

// member is a member with its three records.
type member struct {
	id      string
	info    *grouprecord.ShareMember // its topics are sorted; nil only during the replay
	target  *grouprecord.Target      // nil until the first assignment after the member joined
	current grouprecord.ShareCurrent
	renewed time.Duration // when its session was last renewed
	expires time.Duration
}

// New returns a group without members or records.
func New(id string, env Environment) *Group {
	return &Group{
		id:          id,
		env:         env,
		epoch:       firstEpoch,
		targetEpoch: grouprecord.TargetEpoch{Epoch: firstEpoch},
		members:     make(map[string]*member),
		topics:      make(map[topicID]*topicState),
		subscribers: make(map[string]int),
		nextExpiry:  never,
		retry:       retry{due: never},
	}
}

// State returns the group's state.
func (g *Group) State() State {
	if len(g.members) == 0 {
		return Empty
	}
	return Stable
}

// MemberCount returns the number of members.
func (g *Group) MemberCount() int { return len(g.members) }

// HasMember reports whether a member has this id.
func (g *Group) HasMember(id string) bool { return g.members[id] != nil }

// Subscribed reports whether a member subscribes to a topic.
func (g *Group) Subscribed(topic string) bool { return g.subscribers[topic] > 0 }

// TopicsChanged makes the next heartbeat look at the subscribed topics again.
func (g *Group) TopicsChanged() { g.topicsStale = true }

// Next returns when Tick is due, or math.MaxInt64 for never.
func (g *Group) Next() time.Duration { return min(g.nextExpiry, g.retry.due) }

// Tick removes the members whose session has ended, and repeats a call that has failed.
func (g *Group) Tick(at group.Instant) Effects {
	s := step{Instant: at}
	if g.nextExpiry <= at.Timer {
		g.expireSessions(&s)
	}
	if g.retry.due <= at.Timer {
		g.retry.due = never
		g.startCall(&s)
	}
	return g.finish(&s)
}

func (g *Group) expireSessions(s *step) {
	g.nextExpiry = never
	for _, m := range g.sortedMembers() {
		if m.expires <= s.Timer {
			missed := m.event(grouphistory.SessionTimeout)
			missed.Limit = m.expires - m.renewed
			g.remove(s, m, missed)
		} else {
			g.nextExpiry = min(g.nextExpiry, m.expires)
		}
	}
}

// renewSession restarts a member's session timeout.
func (g *Group) renewSession(at group.Instant, m *member) {
	m.renewed, m.expires = at.Timer, at.Timer+g.env.Settings().SessionTimeout
	g.nextExpiry = min(g.nextExpiry, m.expires)
}

func (g *Group) sortedMembers() []*member {
	members := make([]*member, 0, len(g.members))
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		members = append(members, g.members[id])
	}
	return members
}

// countSubscriber adds n to the subscribers of each topic.
func (g *Group) countSubscriber(topics []string, n int) {
	for _, name := range topics {
		if g.subscribers[name] += n; g.subscribers[name] == 0 {
			delete(g.subscribers, name)
		}
	}
}

// step is one event: its time and what it has caused so far.
type step struct {
	group.Instant
	Effects
	records       []group.Record
	topicsChanged bool // the record of the group's topics must be written
}

// finish returns the effects of an event.
func (g *Group) finish(s *step) Effects {
	if s.topicsChanged {
		g.store(s, grouprecord.SharePartitionsType, "", g.topicsRecord())
	}
	if len(s.records) > 0 {
		s.Writes = []group.Write{{Records: s.records}}
	}
	return s.Effects
}

func (g *Group) store(s *step, t grouprecord.Type, member string, v grouprecord.Value) {
	s.records = append(s.records, grouprecord.Key{Type: t, Group: g.id, Name: member}.Record(v))
}
