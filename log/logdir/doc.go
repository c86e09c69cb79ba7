// Package logdir is the log directories of a broker in Apache Kafka's layout: of each (Dir) the lock, who it belongs to, how it was left, and the
// logs in it; and all of them together (Set).
//
// Files. `.lock`; `meta.properties` (versions 0 and 1); `.kafka_cleanshutdown`; the checkpoints `recovery-point-offset-checkpoint`,
// `replication-offset-checkpoint`, `log-start-offset-checkpoint` and `cleaner-offset-checkpoint`; a directory `<topic>-<partition>` for each log with
// `partition.metadata` in it; `<topic>-<partition>.<32 hex>-delete` for what is being deleted. Everything else is left
// alone, also what SetAside has renamed with the suffix `-stray`.
//
// Promise. A partition is durable when Create returns, and its deletion when Delete returns. A log that does not open keeps its
// partition, offline with the error; the others are served. The marker of a clean stop is written last and only when all logs
// closed well, and is durably gone before a log is touched again. Checkpoints are hints: one that does not parse is
// ignored as a whole, and an entry never outlives the partition that it was written for. A follower truncates through
// the Set, which keeps the checkpoints at or below the cut from before the first file changes until the last has.
//
// Commit log. Most appends to all logs are acknowledged by synced writes to `gregor-commitlog`, and their segments
// are synced later. OpenSet replays it after a crash, and a clean stop removes it. Replay does both for directories
// that are not opened.
//
// Errors that pass. A log that goes offline or does not open because of a full disk, a lack of file handles or a missing
// permission is opened again by its Set, without the records that were not synced. If those may count as committed, they
// are written again and checked instead. The old log is closed, and Get returns a new Partition. A directory that is
// offline at the start is opened when that becomes possible. Options.Offline is called after both.
//
// Goroutines. Besides those of its commit log, a Dir owns three: one writes checkpoints a while after something moved,
// one renews them and the hints of the logs after many bytes, and one removes deleted directories. They sleep without a
// timer while there is nothing to do, and end with Close or Abandon. After a crash, a fourth checks transaction indexes.
// Create, OpenSet and Close use up to Options.Parallel more while they run.
//
// Locks. Dir.mu guards the set of partitions and is held over nothing. checkpoints.mu lets one goroutine write the files at a time
// and is held over their syncs; no append or read takes it. Set.placing is held by Set.Create.
// Order: Set.placing > the locks of a log > checkpoints.mu > Dir.mu and ceilings.mu.
package logdir
