// Package replica holds the topics and partitions that this broker knows, with the logs of its local replicas.
//
// Request handlers read the Catalog, which never waits for I/O. Only the Manager, the counterpart of Kafka's
// ReplicaManager, changes it: every topic enters through Manager.publish and leaves through Manager.remove, and both
// tell the Observers.
//
// Locks, outermost first:
//   - the topic locks (Manager.Locks): held over a whole change of a topic, including its metadata and disk I/O, so
//     that the tree, the directories and the catalog see the changes of one topic in the same order
//   - Manager.mu: orders changes of configurations; never held over metadata I/O, a sync or a call of an Observer
//   - Partition.mu: keeps a replica's role, its ISR and the limit of its high watermark in step
//   - Catalog.mu, Topic.mu and the lock of a log: leaves
//
// Produce and a consumer's Fetch take only the leaves; a follower's Fetch also takes Partition.mu. The only goroutine
// is that of Manager.RetryFailures.
package replica
