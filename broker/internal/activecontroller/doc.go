// Package activecontroller does the controller's work while this broker has won the election of a ZooKeeper cluster. It
// elects leaders when brokers or disks come and go, carries out what tools write to ZooKeeper, tells the other brokers,
// and serves their AlterPartition, AllocateProducerIds and ControlledShutdown requests. Package broker/controller reads
// and writes the tree for it.
//
// Nearly every event ends in reconcile: lock some topics, read them, elect their leaders, update the catalog and
// announce the differences.
//
// # What waits for what
//
// Requests run on their connections and wait only for changes of the topics that they name. An event skips topics that
// are locked and returns to them when they are free; it waits for them only after five seconds of that. Two exclusions
// remain:
//   - Activate locks all topics over its metadata I/O. It replaces the state of every topic with one reading of the
//     tree, which is also the first thing that the other brokers hear; a change in between would be lost to them.
//   - Events are handled one at a time, as on Kafka's controller thread, because each election builds on the list of
//     brokers from the last. A slow metadata call in one event delays the next, but no request for another topic.
//
// Locks, outermost first:
//   - the topic locks of replica.Manager
//   - the lock of topics.Admin, during Deleting
//   - term.mu and the lock of peers.Announcer: leaves
//
// Activate, Deactivate and Handle run on the goroutine of the event queue. The peers.Announcer has a goroutine for each
// other broker. Deactivate waits for those, so their callbacks take no topic lock.
package activecontroller
