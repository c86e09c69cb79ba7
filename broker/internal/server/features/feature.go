package features

// The names of the features.
const (
	GroupVersion       = "group.version"
	ShareVersion       = "share.version"
	TransactionVersion = "transaction.version"
)

// feature describes one feature and the levels that this broker supports.
type feature struct {
	name     string
	min, max int16
	initial  int16 // the level until one is stored
}

// supported returns the features, sorted by name.
//
// On ZooKeeper, transaction.version starts at 1, because any other broker may be an Apache Kafka 3 now or after a
// rollback. A client that hears of level 2 from one broker stops sending AddPartitionsToTxn to all of them. Clients
// take no notice of the other features, so these can start at their highest levels and be held back by Brokers.
func supported(onZooKeeper bool) []feature {
	transactions := feature{name: TransactionVersion, min: 1, max: 2, initial: 2}
	if onZooKeeper {
		transactions.initial = 1
	}
	return []feature{
		{name: GroupVersion, max: 1, initial: 1},
		{name: ShareVersion, max: 2, initial: 2},
		transactions,
	}
}
