// Package recovery makes a cluster work again after the majority of its quorum is lost for good.
//
// [Prepare] and [Plan.Execute] run on one stopped survivor. They start the next generation of the quorum from that
// node's whole log, with it as the only voter. The lost nodes may have committed more, so:
//
//   - The controller epoch, leader epochs, producer ids, schema ids and broker epochs jump past all that can have been
//     given out. Other counters, such as versions and sequential names, live only in the memory of brokers, which all
//     restart.
//   - The survivor becomes the only member of each ISR that it is in. Another member may have left the ISR unseen, and
//     must not become the leader by returning first.
//
// A broker deletes replicas that are not assigned to it, and truncates those that disagree with their leader. With
// older metadata, either could destroy the last copy of a record. So every node of the old generation calls
// [KeepReplicas] before it opens its logs, which sets such replicas aside.
//
// A copy of the metadata may be behind in the same way, and calls [SkipIDs].
//
// The package has no locks or goroutines. Its callers have locked the log directories.
package recovery
