// Package unfinished looks after the records that groups have not finished. See docs/design/share-groups.md.
//
// A [Tracker] tells retention how far the groups of gregor.retention.groups have come in the partitions that this
// broker leads. It stores nothing: a group holds every record until its coordinator says otherwise. [Losses] counts and
// logs the unfinished records that are gone all the same.
//
// Locks, outermost first:
//   - Tracker.refreshing: held while the coordinators are asked
//   - Tracker.mu
//   - Losses.mu
//
// A Tracker has one goroutine, which [Tracker.Stop] ends.
package unfinished
