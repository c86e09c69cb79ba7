package inventory

// Level says what follows from a Gap. Every level is named to the user.
type Level string

// The levels.
const (
	// Missing state should be here. It stops a promotion, fails a verification and is a problem of health.
	Missing Level = "missing"
	// Differs is for progress that both sides have. Only the operator knows which is right, so a promotion asks.
	Differs Level = "differs"
	// Closes is for what may only have closed a cluster, and would stop the moved application. A promotion asks.
	Closes Level = "closes"
	// Risk matters only for a failover, and is named only before one.
	Risk Level = "risk"
	// Unknown says that the source did not tell what it has.
	Unknown Level = "unknown"
	// Notice is for state that the user has not asked for, or that the path cannot carry.
	Notice Level = "notice"
)

// Gap is something that the source has and this side lacks. Gaps that differ only in Name and Topic make one sentence,
// "What: names; Fix". They are stored when they change, so their texts have no counts or times.
type Gap struct {
	Kind  Kind   `json:"kind"`
	Level Level  `json:"level"`
	Name  string `json:"name,omitempty"`  // of the topic, group or user; empty if What says it all
	Topic string `json:"topic,omitempty"` // whose move it concerns; empty if it may concern any
	What  string `json:"what"`
	Fix   string `json:"fix,omitempty"`
	// Update is the change of a mirror link with which Fix ends, if any. It is not stored, because it takes the source,
	// and then the next comparison sets it again.
	Update Update `json:"-"`
}

// Update is a change of a mirror link that closes a gap.
type Update int8

// The updates.
const (
	UpdateAsItIs      Update = iota + 1 // without flags
	UpdateTopics                        // with the same pattern
	UpdateExclude                       // adds the name to the topics that are left out
	UpdateGroups                        // adds the name to the groups that are copied
	UpdateACLs                          // with ACLsFlag
	UpdateCredentials                   // with CredentialsFlag
)
