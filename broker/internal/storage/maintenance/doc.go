// Package maintenance does the background work on logs: timed syncs and producer expiry, retention, and compaction.
// [Manager.Forecast] tells what that work will do to a partition, by asking the functions that decide it.
//
// Locks, below which only the supervisor's is taken:
//   - policies.mu: whether retention and compaction are paused
//   - checks.mu: the time of the next retention check, and the failures of the last
//   - schedules.mu: the latest runs of gregor.retention.schedule
//   - trims.mu: the partitions that may have records below their log starts
//   - cleaner.mu: which partitions are being compacted or have failed, and the counters
//
// Goroutines, all ended by [Manager.Stop]:
//   - one for ticks
//   - one for retention, and for the local retention of tiered topics
//   - one that removes trimmed records
//   - one that supervises the cleaner, and its log.cleaner.threads workers
package maintenance
