package groupexplain

import "gregor/internal/protocol"

// The types that this package shares with the commands.
type (
	Query       = protocol.Subject
	Explanation = protocol.GroupExplanation
	Verdict     = protocol.Verdict
	Member      = protocol.Member
	Consumer    = protocol.Consumer
	Position    = protocol.Position
	Rebalance   = protocol.Rebalance
	Event       = protocol.GroupEvent
	Wait        = protocol.RebalanceWait
)

// Their values.
const (
	Healthy  = protocol.Healthy
	Idle     = protocol.Idle
	Unknown  = protocol.Unknown
	Behind   = protocol.Behind
	Affected = protocol.Affected
	HeldBack = protocol.HeldBack
	Slow     = protocol.Slow
	Stuck    = protocol.Stuck
	Gone     = protocol.Gone
)
