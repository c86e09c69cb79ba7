package config

import (
	"slices"
	"strings"

	"gregor/broker/internal/core/streamsconfig"
)

// This file has the keys of streams groups (KIP-1071).

const (
	standbyReplicas    = "streams.num.standby.replicas"
	warmupReplicas     = "streams.num.warmup.replicas"
	taskOffsetInterval = "streams.task.offset.interval.ms"
	recoveryLag        = "streams.acceptable.recovery.lag"
	streamsDelay       = "streams.initial.rebalance.delay.ms"
	rackAwareTags      = "streams.rack.aware.assignment.tags"
)

// serverStreams gives the embedded field a name that is not exported.
type serverStreams = streamsconfig.Slot

// streamsGroupKeys are the broker's.
func streamsGroupKeys() []key {
	number := func(def string, least int64) key { return key{def: def, rule: atLeast(least)} }
	hidden := func(def string, least int64) key { return key{def: def, rule: atLeast(least), hidden: true} }
	return slices.Concat(
		membershipKeys("streams"),
		limitedKey(standbyReplicas, number("0", 0), key{}, number("2", 0)),
		limitedKey(warmupReplicas, hidden("2", 0), key{}, hidden("20", 0)),
		limitedKey(taskOffsetInterval, hidden("60000", 1), hidden("15000", 1), key{}),
		[]key{
			groupDefault(streamsDelay, Int, number("3000", 0)),
			groupDefault(recoveryLag, Long, hidden("10000", 0)),
			groupDefault(rackAwareTags, List, key{}),
			{name: "group.streams.max.size", typ: Int, def: maxInt, rule: atLeast(1),
				doc: "Maximum number of members in a streams group. Each stream thread is a member."},
		},
	)
}

// taskKeys say how one streams group assigns its tasks.
func taskKeys() []key {
	return []key{
		inherited(standbyReplicas, atLeast(0), "Standby copies of each stateful task."),
		inherited(warmupReplicas, atLeast(0),
			"Tasks that may be copied to their next owner at the same time. With 0, tasks move without a warm-up."),
		inherited(recoveryLag, atLeast(0), "Records that a copy of a task's state may be behind and still take over."),
		inherited(taskOffsetInterval, atLeast(1), "Milliseconds between a member's reports of how far it has restored its tasks."),
		inherited(streamsDelay, atLeast(0), "Milliseconds that an empty streams group waits for more members."),
		inherited(rackAwareTags, nil,
			"Client tags that a member is warned about if it lacks them. As in Kafka 4.4, they do not affect the assignment."),
		{name: "streams.assignor.name", typ: String, from: same("group.streams.assignors"), idle: stickyOnly,
			doc: "No effect: " + stickyOnly + "."},
	}
}

func (s *Server) fillStreams() {
	*streamsconfig.Of(&s.serverStreams) = streamsconfig.Broker{Enabled: s.hasProtocol("streams"), Resolver: streamsResolver{s}}
}

func (s *Server) hasProtocol(name string) bool {
	return slices.ContainsFunc(s.list(rebalanceProtocols), func(p string) bool { return strings.EqualFold(p, name) })
}

// streamsResolver implements streamsconfig.Resolver, by the rules of Server.ConsumerGroup.
type streamsResolver struct{ server *Server }

func (s streamsResolver) Group(own map[string]string) streamsconfig.Group {
	r := groupReader{s.server, own}
	m := r.membership("streams")
	return streamsconfig.Group{
		SessionTimeout: m.SessionTimeout, HeartbeatInterval: m.HeartbeatInterval, AssignmentInterval: m.AssignmentInterval,

		InitialRebalanceDelay: milliseconds(r.limited(streamsDelay)),
		TaskOffsetInterval:    milliseconds(r.limited(taskOffsetInterval)),
		MaxSize:               int32(s.server.integer("group.streams.max.size")),
		StandbyReplicas:       int32(r.limited(standbyReplicas)),
		WarmupReplicas:        int32(r.limited(warmupReplicas)),
		AcceptableRecoveryLag: r.limited(recoveryLag),
		RackAwareTags:         listItems(format(r.value(rackAwareTags))),
	}
}
