package groupexplain

// Trouble is a group that needs attention.
type Trouble struct {
	Group string `json:"group"`
	// Problem is "gone", "stuck", "slow", "not_ready", "rebalancing" or Inactive.
	Problem string `json:"problem"`
	Text    string `json:"text"`
	// Partial says that the group has members, but none for one of its topics.
	Partial bool `json:"partial,omitempty"`
	// Topic is that topic, unless the reader may not see it.
	Topic string `json:"topic,omitempty"`
	// Share says that it is a share group, whose members need no partition of their own.
	Share bool `json:"share,omitempty"`
}

// Inactive is the Problem of a group that does not read, which may be meant.
const Inactive = "inactive"

// troubleQuery asks for the groups that need attention.
type troubleQuery struct {
	// Notes is always true, or releases 0.7 and 0.8 leave out those that are Inactive.
	Notes bool `json:"notes"`
}
