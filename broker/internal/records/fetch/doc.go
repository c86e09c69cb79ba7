// Package fetch serves Fetch, versions 0 to 18.
//
//   - A response consists of ranges of segment files, cut at the limits of the request. The first partition with data
//     returns at least one whole batch (KIP-74). Partitions are served in request order, or in session order.
//   - The records, watermarks and aborted transactions of a partition come from one read (log.Log.Fetch).
//   - A consumer gets the batch that holds the log start without its trimmed records.
//   - A partition whose records cannot be sent yet never looks like a gap or like its end (withheld.go).
//   - When the responses in flight hold as many files open as they may, a response copies small ranges into memory
//     and ends at the first large one.
//   - A consumer reads up to the high watermark. From version 11 a follower serves it too, and the leader may send it
//     to one in its rack (KIP-392). Only a leader tells it that an offset is out of range. A follower that cannot serve
//     it sends it back (redirect.go).
//   - A follower reads up to the log end. Its fetch offset is its claim to have all records below, which moves the high
//     watermark. A claim counts once per request, and only if the follower's log agrees with the leader's.
//   - A gregor follower that is still syncing names a separate offset to read from (protocol.ReadOffsetTag). Its wait
//     ends when the leader's log is durable beyond the claim, because the high watermark then needs the next claim.
//   - With too few bytes, the request watches its partitions until min_bytes are available, an error occurs, a
//     partition reaches its own limit or the end of an older segment, or max_wait passes.
//   - Below the local log start, a consumer gets cached parts of remote segments, and a follower gets
//     OFFSET_MOVED_TO_TIERED_STORAGE (KIP-405).
//   - A follower can end the wait of its session from another connection (protocol.HurryEpoch).
//   - A new log start ends a follower's wait too. From version 18 it can ask the same for a new high watermark.
//   - A fetch that reaches the end of a partition with one replica first waits for the sync of acknowledged records
//     (package syncbarrier).
//   - A consumer needs READ on each topic, and a follower CLUSTER_ACTION. Rights are checked for every request of a
//     session and again after a wait. A session belongs to the user who opened it.
//   - Versions 0 to 3 get older message formats. Version 7 adds sessions (KIP-227, package sessioncache), version 12
//     detects diverging logs and names the current leader with an error (KIP-951), and version 13 names topics by id.
//   - A session sets aside the partitions that have nothing to tell, and its requests skip them until they change.
//
// A fetch runs on its connection's goroutine. The package starts no goroutines. Its locks, repeats.mu, visits.mu,
// parkedFetches.mu and idlePartitions.mu, are leaves.
package fetch
