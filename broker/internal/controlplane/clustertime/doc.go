// Package clustertime gives a broker the time of its cluster, so that one wrong clock deletes nothing.
//
// A [Clock] has two answers. [Clock.Now] is for timestamps, and [Clock.Earliest] is for deciding that something has
// expired. While at most one clock in the cluster is wrong, the true time lies between them, so what was stamped with
// the first never looks too old by the second. Both are the broker's own clock unless that differs from the others by
// more than [Tolerance]. Outside a cluster they are always the broker's own clock.
//
// [Clock.Compare] reads the clocks of the other brokers from a tagged field of their ApiVersions responses. Apache
// Kafka does not send the field, and has no vote; ZooKeeper's clock stands in for it. Readings are carried forward on
// the monotonic clock, so a jump of the broker's own clock is outvoted at once, and makes it read the others again. The
// rules are in type tally, without I/O.
//
// Clock.mu guards the tally and the attempts. It is a leaf, and Now and Earliest do not take it.
//
// Goroutines, which end before the function that Compare returns does:
//   - one that starts the requests and logs differences
//   - one for each request in flight, at most one for each broker
package clustertime
