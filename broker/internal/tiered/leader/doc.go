// Package leader carries out what package plan decides, for one partition during one leadership.
//
// A [Session] has three kinds of step, which may run beside each other. [Session.Review] applies retention and finds
// work without using the store, so it goes on during an outage. [Session.Copy] and [Session.Delete] use the store.
//
// # Invariants
//
//   - No object is stored before the record that names it is committed, and each attempt has a new id.
//   - No object is deleted before the record that gives it up is committed, together with the leader's log start.
//   - No unfinished copy is given up while it may be the only one of its records.
//   - Each record is derived from the latest state, or else the coordinator rejects it.
//
// Locks, outermost first:
//   - Session.changing, held over a change of the metadata
//   - Session.mu, a leaf
//
// The package starts no goroutines.
package leader
