// Package lostend keeps one history for each partition when its log ends earlier than it once did. The rule is that no
// offset is given to a second record: such a log skips the offsets that it may have used, before it takes a new record.
// Whatever has stored an offset, in the cluster or outside it, then needs no repair. See docs/design/lost-records.md.
//
// [Beyond] and [Pass] are the rule itself, which a restore applies too. In a running broker, the [Keeper]
//
//   - delays the leadership of a log that may be short, and continues the log (leaders.go);
//   - knows which logs a crash may have shortened, by how the crashed run wrote, and which are in a copy of the
//     directory (doubts.go, last_run.go);
//   - stores in the metadata how far each log may have come, and the trims that a replica has missed (bounds.go).
//
// A [Report] tells the operator of each loss.
//
// Locks, outermost first:
//   - the topic locks of replica.Manager
//   - doubts.saving: held while the file of doubts is written, and over the syncs that precede that
//   - replica.Manager.mu
//   - replica.Partition.mu
//   - Keeper.mu, doubts.mu, bounds.mu, Reports.mu: leaves
//
// Goroutines, from Start until its stop: one for the delayed leaders, one for the bounds and one for the file.
package lostend
