// Package unfinished looks after the records that groups have not finished. See docs/design/share-groups.md.
//
// A coordinator knows where its groups stand, and a positionReader reads that for both of these:
//
//   - The [Tracker] tells retention how far the groups of gregor.retention.groups have come in the partitions that
//     this broker leads. It stores nothing: a group holds every record until its coordinator says otherwise.
//   - The [Watcher] lists the queues, and reports those without a worker or with failed jobs, and the groups whose
//     unread records retention has deleted or soon will. It also reports the groups that have been away for about as
//     long as their offsets are kept (absence.go), and those whose locks keep expiring (locks.go).
//
// Each has its own question and interval, because retention must not wait for the Watcher's slower check. Both add the
// records that are gone to the [Counters], for the log and the metrics.
//
// Only a leader can tell retention from a trim and a record from a transaction marker, so the Watcher looks at the log
// just before retention deletes from it (unread.go). Each leader stores its reports in the metadata (reports*.go), and
// counts later what it has deleted while a coordinator was away (uncounted.go). A group's coordinator collects them,
// and shows each once. Brokers ask each other with their own rights; questions.go then applies those of the user.
//
// The locks of the Tracker, outermost first:
//   - Tracker.refreshing: held while the coordinators are asked
//   - Tracker.mu
//   - Counters.mu
//
// The locks of the Watcher, outermost first:
//   - Watcher.checking: held during a check
//   - readerCache.turn: held while the coordinators are asked
//   - store.mu: held while the reports are written
//   - Watcher.mu, reports.mu, uncounted.mu, lockHistory.mu: leaves
//
// A Tracker has one goroutine, which [Tracker.Stop] ends. [Watcher.Start] starts two.
package unfinished
