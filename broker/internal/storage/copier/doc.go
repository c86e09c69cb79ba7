// Package copier schedules the work that takes closed segments off the broker, for the archive and for tiered storage.
//
// A [Queue] asks its owner at intervals which partitions have work, and lets them take turns, one step each, so that
// the backlog of one does not hold up the others. Each destination has queues of its own, so one that hangs delays no
// other.
//
// The package has no locks. A Queue has one goroutine, and one for each plan or step in progress.
package copier
