package problem

// Consumers and transactions.
var (
	GroupStuck         = Kind{Name: "group_stuck", Impact: WorkStalled, Page: "guides/explain.md"}
	GroupGone          = Kind{Name: "group_gone", Impact: AtRisk, Page: "guides/explain.md"}
	GroupSlow          = Kind{Name: "group_slow", Impact: AtRisk, Page: "guides/explain.md"}
	GroupRebalancing   = Kind{Name: "group_rebalancing", Impact: WorkStalled, Page: "guides/explain.md"}
	GroupNotReady      = Kind{Name: "group_not_ready", Impact: WorkStalled, Page: "guides/streams-groups.md"}
	MoreGroups         = Kind{Name: "more_groups", Impact: AtRisk, Page: "guides/explain.md"}
	OldTransaction     = Kind{Name: "old_transaction", Impact: WorkStalled, Page: "guides/explain.md"}
	HangingTransaction = Kind{Name: "hanging_transaction", Impact: ClientsFail, Page: "guides/explain.md"}
	MoreTransactions   = Kind{Name: "more_transactions", Impact: AtRisk, Page: "guides/explain.md"}
)
