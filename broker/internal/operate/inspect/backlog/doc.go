// Package backlog watches the records that groups have yet to read. It lists the queues, and reports those without a
// worker or with failed jobs, and the groups whose unread records retention has deleted or soon will.
//
// A coordinator knows the offsets (positions.go). Only a leader can tell retention from a trim and a record from a
// transaction marker, so it looks at the log just before retention deletes from it (unread.go). A group's coordinator
// collects what the leaders have found, and reports it once (watcher.go). Each leader stores its losses in the metadata
// (store.go), and counts later what it has deleted while a coordinator was away (uncounted.go).
//
// Brokers ask each other with their own rights. The functions in questions.go then apply those of the user.
//
// Locks, outermost first:
//   - Watcher.checking: held during a check
//   - readerCache.turn: held while the coordinators are asked
//   - store.mu: held while the losses are written
//   - Watcher.mu, ledger.mu, uncounted.mu: leaves
//
// [Watcher.Start] starts two goroutines.
package backlog
