// Package membership keeps a broker in its cluster, on ZooKeeper or the built-in quorum. It registers the broker, again
// after each expired session, stands for election as the controller, reports failed logs, and follows the
// configurations that other brokers and tools write. Before a clean stop, [Member.HandOver] has its partitions moved to
// other leaders.
//
// The package has no locks of its own. It takes the topic locks of replica.Manager: those of single topics while it
// reads them, and all of them, without I/O, to give up leadership when another process has taken the broker's id.
// Configuration notifications wait for a locked topic, so that a later change of a default cannot overtake them.
//
// Goroutines, which Leave ends:
//   - one for the registration, the election and the events of the active controller
//   - one for configurations, so that these never delay an election
//   - one that waits for the session to expire
//   - one for each watch
//
// HandOver runs one more, which ends it early if all other brokers stop.
package membership
