package grouphistory

import "time"

// Status is the present of a group, as its state machine sees it.
type Status struct {
	Members []MemberStatus
	// Waits are what the rebalance in progress is waiting for.
	Waits []Wait
}

// MemberStatus is the present of one member.
type MemberStatus struct {
	Member
	// Silent is how long ago its session was last renewed, by a request or by loading the group.
	Silent  time.Duration
	Session time.Duration // its session timeout
	// Interval is how often it has been told to send heartbeats, or 0 if it chooses that itself.
	Interval time.Duration
	// Parked says that the coordinator holds a request of it until the rebalance goes on. It needs no heartbeats then.
	Parked bool
	// Away says that it is a static member that has left for a restart.
	Away bool
}
