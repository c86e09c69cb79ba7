package setting

import "time"

const (
	// StreamsEnabled reports whether group.coordinator.rebalance.protocols lists streams.
	StreamsEnabled Derived[bool] = "streams enabled"
	// StreamsGroups applies the broker's defaults and limits to the keys that a group has set.
	StreamsGroups Derived[func(own map[string]string) StreamsGroup] = "streams groups"
)

// The settings of streams groups (KIP-1071), apart from those that every type of group has.
var (
	StreamsMaxSize = Broker[int]{
		Name: "group.streams.max.size", Default: "2147483647", Min: 1,
		Access: Unrelated(),
		Doc:    "Maximum number of members in a streams group. Each stream thread is a member."}
	StreamsStandbyReplicas = Group[int]{
		Name: "streams.num.standby.replicas", Default: "0", GroupMax: "2",
		Doc: "Standby copies of each stateful task."}
	StreamsWarmupReplicas = Group[int]{
		Name: "streams.num.warmup.replicas", Default: "2", GroupMax: "20", Hidden: true,
		Doc: "Tasks that may be copied to their next owner at the same time. With 0, tasks move without a warm-up."}
	StreamsRecoveryLag = Group[int64]{
		Name: "streams.acceptable.recovery.lag", Default: "10000", Hidden: true,
		Doc: "Records that a copy of a task's state may be behind and still take over."}
	StreamsTaskOffsetInterval = Group[time.Duration]{
		Name: "streams.task.offset.interval.ms", Default: "60000", Min: 1, Int32: true, GroupMin: "15000", Hidden: true,
		Doc: "Milliseconds between a member's reports of how far it has restored its tasks."}
	StreamsInitialDelay = Group[time.Duration]{
		Name: "streams.initial.rebalance.delay.ms", Default: "3000", Int32: true,
		Doc: "Milliseconds that an empty streams group waits for more members."}
	StreamsRackAwareTags = Group[[]string]{
		Name: "streams.rack.aware.assignment.tags",
		Doc: "Client tags that a member is warned about if it lacks them. " +
			"As in Kafka 4.4, they do not affect the assignment."}
)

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
