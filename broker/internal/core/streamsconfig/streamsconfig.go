package streamsconfig

import "time"

// Slot holds a Broker.
type Slot struct{ broker Broker }

func (s *Slot) streams() *Broker { return &s.broker }

// Of returns the Broker of a *config.Server.
func Of(conf interface{ streams() *Broker }) *Broker { return conf.streams() }

// Broker is the broker's configuration of streams groups.
type Broker struct {
	// Enabled reports whether group.coordinator.rebalance.protocols lists streams.
	Enabled bool
	Resolver
}

// Resolver applies the broker's defaults and limits to the keys that a group has set.
type Resolver interface {
	Group(own map[string]string) Group
}

// Group is the effective configuration of one streams group.
type Group struct {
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
