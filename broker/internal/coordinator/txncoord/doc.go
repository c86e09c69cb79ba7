// Package txncoord is the transaction coordinator. It runs the state machines of package txn on the coordinator
// runtime, stores them in __transaction_state, writes their markers and hands out producer ids.
//
// Once the decision to commit or abort is committed, markers are appended to the partitions that this broker leads and
// sent to the leaders of the others. A marker counts as written when it is on all in-sync replicas, and in
// __consumer_offsets when its groups have applied it too. Until then it is retried, at whichever broker leads.
//
// Produce and TxnOffsetCommit write under a [Guard], which ensures that no record follows its transaction's marker.
//
// [MarkerRecovery] ends the transactions whose markers a log has lost, or releases up to 0.6 have dropped.
//
// # Locks
//
// Outermost first. None is held over a sync of a log.
//
//   - Barrier.switching of package coordinator, whose other lock is a leaf
//   - the slot of a transactional id, held over the appends of its records, batches, offsets and markers
//   - the replica.Verifications of a partition
//   - the locks of package groupcoord
//   - markerQueue.mu, under which the catalog is read
//
// clientTable.mu, histories.mu and MarkerRecovery.mu are leaves. ProducerIDs.mu is independent of these, and is held
// while the controller allocates a block.
//
// # Goroutines
//
// Besides those of the runtime, there is one for each request to another broker, with markers or for verification,
// and one while a transaction that this broker has inherited as a leader is open.
package txncoord
