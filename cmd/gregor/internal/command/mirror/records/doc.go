// Package records works on the same partition in two clusters: a [Comparison] compares its records, and a [Copy] returns
// those above the fork to the source.
//
// A Copy writes no record twice, however often it is killed or run at the same time:
//
//   - The source's log is its only progress. What lies above the fork there must be the beginning of what is to be
//     copied, apart from markers and aborted records, and the copy goes on after it.
//   - All runs use one producer id, and the sequence number of a record counts those copied before it. The source
//     therefore rejects a batch whose place another run has taken, such as one that was in flight at a kill.
//
// It uses no transactions, because consumers read aborted records unless they are configured not to.
//
// The package starts no goroutines. A Cluster is safe for concurrent use, and a Partition is for one goroutine at a time.
package records
