package streamsgroup

import (
	"time"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
	"gregor/broker/internal/coordinator/groupcoord/task"
	"gregor/broker/internal/coordinator/groupcoord/topology"
	"gregor/internal/config"
)

// Environment is what a group needs to know of the broker. Its methods must not block.
type Environment interface {
	// Topic returns a topic, or nil if there is none of that name. The result never changes.
	Topic(name string) *assignor.Topic
	// Committed returns the group's offset for a partition, or 0 if it has none.
	Committed(topic string, partition int32) int64
	// Settings returns the group's current configuration.
	Settings() *Settings
	// History returns the record of the group's rebalances. It outlasts a Group that is built again.
	History() *grouphistory.Log
}

// Settings is the configuration of one group.
type Settings config.StreamsGroup

// initialEpoch is the group epoch and the assignment epoch of a group that has not stored them yet.
const initialEpoch = 1

// Group is one streams group.
type Group struct {
	id  string
	env Environment

	// What the records hold.
	exists   bool
	epoch    grouprecord.StreamsGroup
	target   grouprecord.TargetEpoch
	topology *topology.Topology
	members  *memberset.Set[*member]

	// Indexes of the above. Tasks count while they are assigned or pending revocation.
	active  memberset.Counts[task.ID]
	copies  memberset.Counts[processTask] // in any role
	stable  memberset.Counts[int32]       // members with nothing to revoke or wait for, by their epoch
	inputs  map[string][]string           // the topics that each subtopology reads
	readers map[string]string             // the subtopology that reads each topic

	// What a new coordinator does not know, as in Kafka.
	metadata     metadata
	endpoints    endpoints
	delayedUntil time.Duration // the end of the initial rebalance delay, or memberset.Never if there is none
	shutdown     string        // the detail of the status that stops the application, or empty
	offsetBytes  int           // see maxOffsetBytes
	reason       string        // why the group epoch was last raised, for the log
}

type processTask struct {
	process string
	task    task.ID
}

// New returns a group that does not exist until a member joins it or a record is replayed.
func New(id string, env Environment) *Group {
	return &Group{
		id:           id,
		env:          env,
		epoch:        unstoredEpoch(),
		target:       grouprecord.TargetEpoch{Epoch: initialEpoch},
		members:      memberset.New[*member]("streams", id),
		active:       make(memberset.Counts[task.ID]),
		copies:       make(memberset.Counts[processTask]),
		stable:       make(memberset.Counts[int32]),
		delayedUntil: memberset.Never,
	}
}

func unstoredEpoch() grouprecord.StreamsGroup {
	return grouprecord.StreamsGroup{Epoch: initialEpoch, ValidatedTopologyEpoch: grouprecord.NoTopologyEpoch}
}

// MemberCount returns the number of members, including static members that have left for a while.
func (g *Group) MemberCount() int { return g.members.Len() }

// HasMember reports whether a member has this id.
func (g *Group) HasMember(id string) bool { return g.members.ByID[id] != nil }

// Next returns when Tick is due, or math.MaxInt64 for never.
func (g *Group) Next() time.Duration { return min(g.members.Next(), g.delayedUntil) }

// Tick fences the members whose session timeout or rebalance timeout has passed, and ends the initial rebalance delay.
func (g *Group) Tick(at group.Instant) group.Effects {
	s := step{Instant: at}
	g.fence(&s, g.members.Expired(at.Timer), func(m *member) grouphistory.Event {
		return m.MissedTimeout(m.rebalanceTimeout())
	})
	if g.delayedUntil <= at.Timer {
		g.updateGroup(&s, nil)
	}
	return g.effects(&s)
}

// step is one event: its time and what it causes.
type step struct {
	group.Instant
	group.Effects
	records []group.Record
}

func (g *Group) write(s *step, t grouprecord.Type, member string, v grouprecord.Value) {
	s.records = append(s.records, g.key(t, member).Record(v))
}

func (g *Group) key(t grouprecord.Type, member string) grouprecord.Key {
	return grouprecord.Key{Type: t, Group: g.id, Name: member}
}

// effects ends an event.
func (g *Group) effects(s *step) group.Effects {
	if len(s.records) > 0 {
		g.exists, s.Writes = true, []group.Write{{Records: s.records}}
		g.endIfSettled(s.Instant)
	}
	return s.Effects
}

// valueOf returns the value of a nullable field, which is zero for null.
func valueOf[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}
