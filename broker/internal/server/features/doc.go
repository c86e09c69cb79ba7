// Package features holds the finalized feature levels (KIP-584, KIP-1022), which ApiVersions reports and UpdateFeatures
// changes. These levels change what the broker does:
//
//   - group.version 1 allows the consumer protocol (KIP-848).
//   - share.version 1 allows share groups (KIP-932), and 2 their dead-letter topics too.
//   - streams.version 1 allows streams groups (KIP-1071).
//   - At transaction.version 2 (KIP-890), clients add partitions to a transaction by writing to them and get a new
//     epoch for each transaction. They pick up a new level when they next connect, and requests of the old level keep
//     working. Level 0 is not offered: it differs only in the format of __transaction_state, which package txn chooses.
//
// The other features have one level, which tools look for:
//
//   - eligible.leader.replicas.version is 1, since a cluster always keeps those replicas (KIP-966).
//   - metadata.version names the Kafka release whose requests gregor serves. No stored format depends on it.
//   - kraft.version is 1, since the voters are kept in the quorum's log and change at run time. At 0,
//     `kafka-features.sh upgrade --release-version` would always fail.
//
// On ZooKeeper the last two are left out, as Kafka does there, because tools take them as a sign of a quorum.
//
// In a cluster, [Brokers] says whether all brokers have the kinds of group that the levels allow.
//
// The only lock is Levels.mu, held from reading the stored levels until they are applied. There are no goroutines.
package features
