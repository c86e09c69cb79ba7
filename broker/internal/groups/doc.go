// Package groups is the group coordinator. It runs the state machines of package group on the coordinator runtime,
// stores them in __consumer_offsets, and serves the requests for membership, offsets and group administration.
//
// The rules of the protocol are in package group. This package finds the group, checks topics and partitions, and
// translates between request versions. A change is acknowledged, and visible, only when it is committed.
//
// # Locks
//
// Outermost first. None is held over a sync.
//
//   - those of a transactions.Guard, for offsets in a transaction
//   - the slot of a group, held over its appends
//   - shard.openMu, held over the append of a marker
//   - the other locks of package coordinator, and resetFilter.mu
//
// # Goroutines
//
// Besides those of the runtime, one goroutine expires offsets, and there is one for each partition being compacted.
package groups
