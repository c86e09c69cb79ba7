// Package refill brings back from the bucket what no replica has any more. The newest backup counts as one more
// replica, which lags by a few seconds.
//
// [Refiller.AtStart] fills the only replica of a partition if its log is gone or has lost files. [Refiller.Follow]
// fills a replica that was elected uncleanly, before it leads. A log is extended or replaced in one step, so a crash
// leaves it with no less than it had. [Refiller.ReadDamaged] serves the repairs of package scrub.
//
// Locks: Refiller.mu, a leaf.
//
// Goroutines: one, from Follow until it is stopped.
package refill
