// Package controller reads and writes the cluster's metadata in the tree: the broker's registration, the controller
// role, topics with their leaders, configurations and blocks of producer ids. It deletes topics in steps that survive a
// crash. Paths and contents are those of Kafka's ZooKeeper schema, so the same code runs on every tree. It knows no log
// and no socket, and the area controlplane decides what is stored.
//
// Promise. What a method reports as done is durable. A change is one Multi, so that a crash leaves all of it or nothing; in a shared tree a big one is several,
// and an error may leave the first of them made. Each Multi also checks /controller_epoch, so that a controller that lost its seat changes nothing and
// gets ErrNotController; but in a shared tree any broker changes configurations, and takes producer ids, without a seat. The exception is deletion, which has three
// steps: DeleteTopics marks the topic, the owners of its replicas remove them, CompleteDelete forgets it. Load shows the marked ones.
//
// Errors that belong to one topic are *Error with Kafka's code and Kafka's text; errors of the tree fail the whole call.
//
// Locks. Neither is taken under the other, and both are held over the tree's I/O:
//   - Controller.topicLocks: one for each topic, while it is created, grown or deleted
//   - Controller.producerIDsMu: while a block of producer ids is taken, because all blocks come from one node
//
// Changes of leaders, ISRs and configurations take no lock. They rely on the versions of their nodes.
//
// Goroutines: those that Load reads with, ended before it returns.
package controller
