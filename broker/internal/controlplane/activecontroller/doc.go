// Package activecontroller does the controller's work while this broker has won the election of a cluster. It
// moves leaders when brokers or disks fail, stop or return, carries out elections and reassignments, tells the other
// brokers, and serves their AlterPartition, AllocateProducerIds and ControlledShutdown requests. Package election has
// the rules, and package broker/internal/core/controller reads and writes the tree.
//
// Nearly every event ends in reconcile: lock some topics, read them, decide, write the decisions in one batch, update
// the catalog and announce the differences. What reading would not show, such as a broker that has restarted or a
// request for an election, waits in the backlog until its topic has been reconciled. A change of an ISR by its leader
// is the exception: only the state of that partition is read, written, applied and announced.
//
// # What waits for what
//
// AlterPartition runs on its connection and waits only for changes of the topics that it names. Elections,
// reassignments and controlled shutdowns wait for the event goroutine. An event skips topics that are locked and
// returns to them when they are free; it waits for them only after five seconds of that. Two exclusions remain:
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
// Activate, Deactivate and Handle run on the goroutine of the event queue. Deactivate waits for these others, which
// therefore take no topic lock and hand their results over with term.post:
//   - one of the peers.Announcer for each other broker
//   - one that checks the balance of leaders, and one that checks for cut links between them
//   - one for each batch of planned moves that no request waits for, while it prepares their leaders
//   - one for each request that asks a broker where its logs end
package activecontroller
