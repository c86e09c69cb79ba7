// Package features holds the finalized feature levels (KIP-584, KIP-1022), which ApiVersions reports and UpdateFeatures
// changes. A feature is listed only if its level changes what this broker does:
//
//   - group.version 1 allows the consumer protocol (KIP-848).
//   - share.version 1 allows share groups (KIP-932), and 2 their dead-letter topics too.
//   - At transaction.version 2 (KIP-890), clients add partitions to a transaction by writing to them and get a new
//     epoch for each transaction. They pick up a new level when they next connect, and requests of the old level keep
//     working. Level 0 is not offered: it differs only in the format of __transaction_state, which package txn chooses.
//
// There is no metadata.version or kraft.version, since there is no KRaft, no streams.version, since that protocol
// is not implemented, and no eligible.leader.replicas.version, since a cluster always keeps those replicas.
//
// On ZooKeeper, [Brokers] says whether all brokers can do what group.version and share.version allow.
//
// The only lock is Levels.mu, held from reading the stored levels until they are applied. There are no goroutines.
package features
