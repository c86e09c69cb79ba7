// Package log is the segmented log of one partition, on disk in Apache Kafka's formats: `%020d.log` segments of record batches with their
// sparse .index and .timeindex, .txnindex of aborted transactions, .snapshot files of producer state and the leader-epoch-checkpoint.
//
// Entries may be of any magic, and mixed: batches of magic 2, messages of magic 0 and 1, and compressed sets of those, whose entry has the offset
// of its last record.
//
// Promise. Append returns after the bytes are written to the operating system; they become visible to consumers when the high watermark passes
// them. With FlushMessages 1 (the default) the high watermark moves only over synced bytes: nobody reads what a power cut could take back. After a
// crash Open cuts a torn tail at the last whole, valid batch above the recovery point; damage below it is a *CorruptError, never a silent loss.
// In a directory of package logdir, the end of the last sync tells damage from a torn tail, and it becomes a Loss.
// Indexes, snapshots and checkpoints are hints, checked against the log and rebuilt when wrong.
//
// Losses. Given what Contents returned last, Open finds segments that are gone or shortened, and serves the rest.
// Losses names the missing offsets until the files are back or the loss is accepted.
//
// Replication. The high watermark is the smaller of the durable end and a limit, and only truncation lowers it. A log
// has no limit until Lead or Follow is called, or it is opened as replicated. A leader sets the limit with
// LimitHighWatermark and asks Committed about its writes. After Follow, only the Follower that it returns can write.
//
// Open files. Logs that share a HandleCache with limits close each other's active segments once those are synced
// (writers.go). The evicting goroutine only tries Log.mu, and waits for syncs with no lock of a log held.
//
// Commit log. In a directory of package logdir, most appends become durable through writes that all logs share
// (commitlog.go), and the segments are synced later. Open replays what they have lost.
//
// Compaction (clean*.go, package compact) reads and writes without a lock; its swap is a change of files like a deletion. It keeps offsets, so that
// there are gaps between batches and at the ends of segments. Purged tells a replica whether it has missed a tombstone
// or a marker, and a Rebuild replaces its log if so. purges.mu is a leaf.
//
// Tiered storage (tier*.go, reached through internal/logapi/tierlog). A log with a tier mark may start below its first
// segment. Its leader epochs reach back to the log start, and it keeps the producer snapshot at its first segment.
//
// # Files
//
// All files share the private state of [Log]. Start with api.go, options.go, log.go and segment.go.
//
//	append     append, appendset, marker, roll, producers, backfill, clock
//	sync       sync, syncpoint, commitlog, writeback, mark, watch, life, handles, writers, reclaim
//	read       read, entries, headers, scan, sparse, lastseek, load, timestamp, offsetsbefore, segmentid
//	           aborted, txnindex
//	replicate  role, follower, followerappend, highwatermark, epochs, truncate*, rebuild*, mirror*
//	recover    recover*, contents, loss, inventory, replay, survey
//	verify     damage, scrub, scrubindex, patch, checkfiles
//	retain     retention, verdict, forecast, discard
//	tier       tier, tiermark, tierseed
//	compact    clean*
//	move       move, movepace, rename
//
// # Locks
//
// Outermost first. No Waiter and no Committer.Dirty is called under any of them.
//
//   - Log.txnIndexCheckMu, held while a transaction index is compared with the log
//   - Log.files, held while files of segments are deleted, replaced, patched or renamed; appends and syncs do not wait for it
//   - exclude, by which a sync, a truncation and a close exclude each other; whoever waits for it holds no lock
//   - Log.mu, held over an append, a roll or a truncation, including the pwrite
//   - flush
//   - waiters.mu, HandleCache.mu and the lock of the commit log
//
// Only rare steps sync under Log.mu: truncation, the end of a move, the roll of a mirror, and that of a follower which
// has synced nothing yet. Readers take none of these locks. They work on an immutable snapshot of the segment list and
// on atomic offsets, and wait for the writer only when a read failed that a truncation or a rename may have crossed.
// segment.loadMu is held over reads, and only flush and HandleCache.mu are taken under it.
//
// # Goroutines
//
// None. The committer (package commit) calls BeginSync and EndSync on its own goroutines. The commit log reports
// on its own, or on that of a caller of Commit.
package log
