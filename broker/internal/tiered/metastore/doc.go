// Package metastore keeps the metadata of remote segments in the topic __remote_log_metadata.
//
// The leader of each partition of that topic is the coordinator of the tiered partitions that hash to it. A replica
// reaches its coordinator, on this broker or another, through a [Journal]. Other brokers need CLUSTER_ACTION to ask.
//
// # Guarantees
//
//   - A Journal shows only what is committed, never a part of a list, and never an older state than before.
//   - Append returns when its records are committed. It succeeds only for the latest state and the latest leader.
//   - Loading takes time in proportion to the segments that exist, because the log is pruned.
//
// Locks, outermost first:
//   - Journal.mu, never held over a request
//   - shard.mu, held over appends
//
// Goroutines: those of the coordinator runtime, and one for each broker during [Store.Refresh].
package metastore
