// Package follower copies the partitions that this broker follows from their leaders, as Kafka's replica fetchers do.
// The leader may be a gregor or an Apache Kafka.
//
// A Manager observes the replica.Manager and keeps up to num.replica.fetchers fetchers per leader. A fetcher has one
// connection with one fetch session. In each round it sends a Fetch, appends the records of all partitions, commits
// them together, and waits for their sync. Under load it fetches ahead instead of waiting, if the leader is a gregor
// that supports it: the fetch offset stays at the durable end, and a tagged field has the log end to read from.
// Partitions that are far behind move to as many backlog fetchers until they have caught up.
//
// # Guarantees
//
//   - The leader takes a fetch offset as the acknowledgement of everything below it, so the offset is never above
//     Log.DurableEnd.
//   - A partition fetches ahead only if the leader has confirmed its log on this connection, and its unsynced records
//     continue the leader epoch of its durable end. It is truncated or given to a copier only when its log is durable.
//   - A fetcher with 4 MiB of unsynced records stops fetching ahead, and a backlog fetcher with 16 MiB. After a response
//     without records, one that is ahead waits until it has more to acknowledge.
//   - A high watermark is only taken from a response that confirms that the log agrees with the leader's.
//   - Records below the high watermark are truncated only if the Arbiter knows of an unclean election, or the topic
//     does not sync them. Otherwise the partition keeps them and stops following, and Manager.Problem says so.
//   - A response cannot change a log after its leader epoch has ended, because every write goes through the
//     log.Follower of that epoch.
//   - Records after a gap are appended only if no tombstone or marker that the log needs was in it. Otherwise the log
//     is rebuilt, and stays until its replacement is complete. An internal topic also keeps the records below the
//     leader's log start until it has all that is committed.
//   - Records that the leader has only in the remote store are not fetched. The log keeps the leader's log start.
//   - No error stops another partition, or stops a partition for good. It leaves the session and returns after a
//     backoff, which grows from 10 ms to replica.fetch.backoff.ms.
//   - A partition whose disk takes more than 100 ms gets no more records until the disk is done, except in a
//     backlog fetcher.
//   - A partition never waits for a fetch that the leader has parked. The fetcher asks for a shorter wait when it knows
//     that a partition will return or finish a sync, and closes the connection when a new one is added. With a large
//     session, it first asks the leader on another connection to respond.
//   - A round visits only the partitions that the response names or that have changed. A partition that changes its
//     leader epoch or is truncated rejoins the session, which is replaced only if many do so at once.
//
// # Locks
//
// Outermost first; only the first is held over I/O:
//   - shared.cutting: the truncation of one partition, with the copy of its tail
//   - Manager.mu: which fetcher has which partition
//   - inbox.mu: the events for one fetcher
//
// Everything else belongs to the goroutine of one fetcher.
//
// # Goroutines
//
// Each fetcher has one, which ends with its last partition. Truncations and changes of the log start sync files, so
// each gets a goroutine of its own. With several log directories, so do the appends of one response to each of them.
// So does each copier, which takes one partition past a gap. Manager.Stop waits for all of them. The one that
// asks a leader to respond ends with the parked fetch.
package follower
