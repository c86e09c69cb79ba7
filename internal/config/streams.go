package config

import (
	"slices"
	"strings"
	"time"
)

// The keys of a streams group (KIP-1071), apart from those that every type of group has.
const (
	standbyReplicasKey    = "streams.num.standby.replicas"
	warmupReplicasKey     = "streams.num.warmup.replicas"
	recoveryLagKey        = "streams.acceptable.recovery.lag"
	taskOffsetIntervalKey = "streams.task.offset.interval.ms"
	streamsDelayKey       = "streams.initial.rebalance.delay.ms"
	rackAwareTagsKey      = "streams.rack.aware.assignment.tags"
)

const streamsMaxSizeKey = "group.streams.max.size"

// streamsGroupKeys are the broker's keys for streams groups.
func streamsGroupKeys() []key {
	count := func(def string) key { return key{def: def, rule: atLeast(0)} }
	hidden := func(def string, least int64) key { return key{def: def, rule: atLeast(least), hidden: true} }
	return slices.Concat(
		membershipKeys("streams"),
		limitedKey(standbyReplicasKey, count("0"), key{}, count("2")),
		limitedKey(warmupReplicasKey, hidden("2", 0), key{}, hidden("20", 0)),
		limitedKey(taskOffsetIntervalKey, hidden("60000", 1), hidden("15000", 1), key{}),
		[]key{
			groupDefault(recoveryLagKey, Long, hidden("10000", 0)),
			groupDefault(streamsDelayKey, Int, count("3000")),
			groupDefault(rackAwareTagsKey, List, key{}),
			{name: streamsMaxSizeKey, typ: Int, def: maxInt, rule: atLeast(1), access: Unrelated(),
				doc: "Maximum number of members in a streams group. Each stream thread is a member."},
		})
}

// taskKeys say how one streams group assigns its tasks.
func taskKeys() []key {
	return []key{
		{name: "streams.assignor.name", typ: String, from: same("group.streams.assignors"), idle: stickyOnly,
			doc: "No effect: " + stickyOnly + "."},
		inherited(standbyReplicasKey, atLeast(0), "Standby copies of each stateful task."),
		inherited(warmupReplicasKey, atLeast(0),
			"Tasks that may be copied to their next owner at the same time. With 0, tasks move without a warm-up."),
		inherited(recoveryLagKey, atLeast(0), "Records that a copy of a task's state may be behind and still take over."),
		inherited(taskOffsetIntervalKey, atLeast(1),
			"Milliseconds between a member's reports of how far it has restored its tasks."),
		inherited(streamsDelayKey, atLeast(0), "Milliseconds that an empty streams group waits for more members."),
		inherited(rackAwareTagsKey, nil, "Client tags that a member is warned about if it lacks them. "+
			"As in Kafka 4.4, they do not affect the assignment."),
	}
}

// StreamsGroup is the effective configuration of one streams group.
type StreamsGroup struct {
	SessionTimeout    time.Duration
	HeartbeatInterval time.Duration // less than SessionTimeout
	// AssignmentInterval is the shortest time between two computations of the group's assignment.
	AssignmentInterval time.Duration
	// InitialRebalanceDelay is how long an empty group waits for more members after the first.
	InitialRebalanceDelay time.Duration
	// TaskOffsetInterval is how often members report how far they have restored their tasks.
	TaskOffsetInterval time.Duration

	MaxSize         int32
	StandbyReplicas int32 // of each stateful task
	WarmupReplicas  int32 // in the whole group
	// AcceptableRecoveryLag is how many records a copy of a task may be behind and still take over.
	AcceptableRecoveryLag int64
	// RackAwareTags are the client tags that every member should have.
	RackAwareTags []string
}

func (s *Server) hasProtocol(name string) bool {
	return slices.ContainsFunc(s.list(rebalanceProtocols), func(p string) bool { return strings.EqualFold(p, name) })
}

// StreamsGroup is like ConsumerGroup for a streams group.
func (s *Server) StreamsGroup(own map[string]string) StreamsGroup {
	r := groupReader{s, own}
	m := r.membership("streams")
	return StreamsGroup{
		SessionTimeout: m.SessionTimeout, HeartbeatInterval: m.HeartbeatInterval, AssignmentInterval: m.AssignmentInterval,

		InitialRebalanceDelay: Milliseconds(r.limited(streamsDelayKey)),
		TaskOffsetInterval:    Milliseconds(r.limited(taskOffsetIntervalKey)),
		MaxSize:               int32(s.integer(streamsMaxSizeKey)),
		StandbyReplicas:       int32(r.limited(standbyReplicasKey)),
		WarmupReplicas:        int32(r.limited(warmupReplicasKey)),
		AcceptableRecoveryLag: r.limited(recoveryLagKey),
		RackAwareTags:         listItems(format(r.value(rackAwareTagsKey))),
	}
}
