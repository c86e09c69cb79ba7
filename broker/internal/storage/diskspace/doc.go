// Package diskspace keeps the file systems of the log directories from filling up.
//
// Each file system has one account, which tells live data from passing use: the files of running jobs, deleted files,
// caches and spilled requests. Every job that needs room asks it first, through [Guard.AccountOf] and package diskroom.
// Only live data counts against the watermarks. See docs/design/disk-space.md.
//
// Above the stop watermark, [Guard.Admit] rejects records for all but the internal topics, so that the remaining space
// is left for offsets, transactions, metadata and the next start. Above the delete watermark, which is off by default,
// the oldest segments are deleted. Free space is measured by the clock, and again whenever a fraction of the reserve
// has been written. In between, admitting a batch costs one atomic addition.
//
// Before either watermark is reached, deleted files are removed without their delay, and tiered topics give up the
// local segments that the remote store has.
//
// The watermarks are a precaution. A disk that fills all the same is handled by package log.
//
// Locks:
//   - disk.mu: the account of one file system; below the locks of a log, and held over statfs, stat and catalog reads
//
// Goroutines, ended by [Guard.Stop]:
//   - one that measures by the clock, removes deleted files and deletes segments
package diskspace
