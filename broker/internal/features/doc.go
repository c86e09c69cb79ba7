// Package features holds the finalized feature levels (KIP-584, KIP-1022), which ApiVersions reports and UpdateFeatures
// changes. Clients pick up a new level when they next connect; requests of the old level keep working.
//
// A feature is listed only if its level changes what this broker does, which leaves transaction.version (KIP-890). At
// level 2, clients add partitions to a transaction by writing to them and get a new epoch for each transaction; at
// level 1 they do neither. Level 0 is not offered: it differs only in the format of __transaction_state, which package
// txn chooses. There is no metadata.version or kraft.version, since there is no KRaft, and no group.version,
// share.version, streams.version or eligible.leader.replicas.version, since those protocols are not implemented.
//
// The only lock is Levels.mu, held from reading the stored levels until they are applied. There are no goroutines.
package features
