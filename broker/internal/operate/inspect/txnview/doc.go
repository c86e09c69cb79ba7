// Package txnview tells which transactions hold back read_committed consumers, and how each of them will end. It
// also aborts them.
//
// The leader of a partition knows the producer that pins its last stable offset, and a coordinator knows that
// producer's transactional id. [Holding] asks both and joins the answers. It calls a transaction hanging only if every
// partition of __transaction_state was searched, and the transaction was open both before and after that search. It
// also does if the leader has left out the marker of a decision, because that may be of a later transaction.
//
// Rights are those of the Kafka requests that tell the same: DESCRIBE on a topic for its offsets, READ on it for its
// producers, and DESCRIBE on a transactional id for its name and its client.
//
// The package has no locks and no goroutines of its own.
package txnview
