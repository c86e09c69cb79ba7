package features

import (
	"fmt"
	"slices"
)

// The names of the features.
const (
	GroupVersion       = "group.version"
	ShareVersion       = "share.version"
	StreamsVersion     = "streams.version"
	TransactionVersion = "transaction.version"

	elrVersion      = "eligible.leader.replicas.version"
	kraftVersion    = "kraft.version"
	metadataVersion = "metadata.version"
)

// kafkaRelease is the level of metadata.version that stands for 4.4-IV2, the release whose requests gregor serves.
const kafkaRelease = 33

// feature describes one feature and the levels that this broker supports.
type feature struct {
	name     string
	min, max int16
	initial  int16 // the level until one is stored
}

// fixed returns a feature with one level. It cannot change, so it is never stored.
func fixed(name string, level int16) feature {
	return feature{name: name, min: level, max: level, initial: level}
}

// span returns the supported levels as Kafka prints them.
func (f feature) span() string {
	if f.min == f.max {
		return fmt.Sprint(f.min)
	}
	return fmt.Sprintf("%d-%d", f.min, f.max)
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
	all := []feature{
		fixed(elrVersion, 1),
		{name: GroupVersion, max: 1, initial: 1},
		fixed(kraftVersion, 1),
		fixed(metadataVersion, kafkaRelease),
		{name: ShareVersion, max: 2, initial: 2},
		{name: StreamsVersion, max: 1, initial: 1},
		transactions,
	}
	return slices.DeleteFunc(all, func(f feature) bool {
		return onZooKeeper && (f.name == kraftVersion || f.name == metadataVersion)
	})
}
