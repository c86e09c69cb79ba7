package groupexplain

// Trouble is a group that needs attention.
type Trouble struct {
	Group string `json:"group"`
	// Problem is "gone", "stuck", "slow", "not_ready" or "rebalancing".
	Problem string `json:"problem"`
	Text    string `json:"text"`
}
