// Package log is the segmented log of one partition, stored in Apache Kafka's formats. [Open] recovers a directory,
// [Log.Append] adds a batch, and [Log.Fetch] returns a range of a segment file. The example shows the core:
//
//   - A segment is a sequence of entries, each framed by an 8-byte offset and a 4-byte size (batch/entry.go). An entry
//     is a record batch of magic 2, or a message or compressed message set of magic 0 or 1. A log may mix them.
//   - searchForOffset (search.go) looks up a position in the sparse offset index, and scans the frames from there.
//   - [Log.SearchTimestamp] (timestamp.go) does the same after a lookup in the time index.
//   - [Log.TruncateTo] (truncate.go) cuts the log at a batch boundary.
//   - A [Slice] (slice.go) is the file, position and size that the broker passes to sendfile.
//
// The package can be imported, but its API is not frozen and may change with any release. The same holds for the
// packages below it, except vfs and vfs/faultfs.
//
// # Files
//
// The files without a prefix are the plain log:
//
//	types     log.go, api.go (errors, results), options.go, segment.go, position.go, index.go, indexload.go
//	write     append.go, appendset.go (magic 0 and 1), roll.go, highwatermark.go, watch.go (waiting for offsets)
//	read      fetch.go (records with their watermarks and aborted transactions), read.go, search.go, timestamp.go,
//	          scan.go, slice.go, entries.go (reading a slice into memory)
//	delete    truncate.go, retention.go, forecast.go, discard.go (log start offset), clock.go (Tick, ages),
//	          erase.go and erase_trim.go (deleted records in segments that stay)
//	open      open.go, inventory.go (the files found), recover.go, recoverstate.go, hints.go, close.go
//	files     dir.go, handles.go (the cache of open files), writers.go (the limit on files open for writing),
//	          turns.go (bulk work that yields to appends)
//	checks    invariants.go (the rules that only a bug can break)
//
// Each prefix adds one subject:
//
//	sync_     group commit, the commit log that the logs of a directory share, and writeback
//	txn_      producer state and its snapshots, transaction markers, and the index of aborted transactions
//	replica_  leader and follower roles, leader epochs, and the rebuild of a replica
//	compact_  compaction, which keeps offsets and so leaves gaps between batches and at the ends of segments
//	tier_     tiered storage, in which the log may start below its first segment
//	mirror_   a leader that copies its records from another cluster
//	move_     moving a log to another disk
//	damage_   detecting, reporting and repairing damaged or missing records
//
// # Guarantees
//
// Append returns once the operating system has the bytes, and consumers see them when the high watermark passes them.
// With FlushMessages 1, the default, it passes only durable records, so nobody reads what a power cut could undo. In a
// directory of package logdir, most appends become durable in the commit log. The segments are synced later, and Open
// replays what they have lost.
//
// The high watermark is the smaller of [Log.DurableEnd] and a limit, and only truncation lowers it. There is no limit
// until the log leads, follows or is opened as replicated. A leader sets it with [Log.LimitHighWatermark], and asks
// [Log.Committed] about its appends. After [Log.Follow], only the returned [Follower] can write.
//
// After a crash, Open truncates a torn tail above the recovery point to the last valid batch. Damage below it is a
// [CorruptError], never a silent loss. In a directory of package logdir, the end of the last sync tells damage from a
// torn tail, and damage becomes a [Loss]. Given the last [Log.Contents], Open also detects deleted or shortened
// segments and serves the rest. [Log.Losses] lists the missing offsets until they are restored or given up.
//
// Indexes, producer snapshots and the leader epoch checkpoint are hints: they are checked against the batches and
// rebuilt when wrong. A tiered log also keeps what its local batches cannot show: the leader epochs back to the log
// start offset, and the producer snapshot at its first segment.
//
// # Lock order
//
// Outermost first. Waiter.Wake and Committer.Dirty must not block: they may be called under any lock above Log.flush.
//
//   - cleaning.running, held during a compaction
//   - Log.txnIndexCheckMu, held while a transaction index is compared with the log
//   - Log.files, held while segment files are deleted, replaced, patched or renamed; appends and syncs do not take it
//   - pauseSyncs, by which a sync, a truncation and a close exclude each other; Log.mu is not held while waiting for it
//   - Log.mu, held during an append, a roll or a truncation, including the write
//   - segment.loadMu, held while indexes are loaded; only Log.flush and HandleCache.mu are taken under it
//   - Log.flush
//   - waiters.mu, a leaf
//   - purges.mu, a leaf
//   - checkedRanges.mu, a leaf
//   - writers.mu, a leaf
//   - HandleCache.mu, a leaf
//   - the lock of the commit log
//
// Only rare steps sync under Log.mu: truncation, the end of a move, and the roll of a mirror or of a follower that has
// synced nothing yet. Readers use an immutable segment list and atomic offsets, and take Log.mu only after a failed
// read. Compaction reads and writes without a lock, and takes Log.files for its swap. A goroutine that closes another
// log's file only tries that Log.mu, and holds no lock of a log while it waits for syncs.
//
// Only the append of a large batch starts goroutines, and it waits for them. The committer (package commit) calls
// BeginSync and EndSync on its own goroutines, and the commit log reports on its own or on that of a caller of
// [Log.Commit].
package log
