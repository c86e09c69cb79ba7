// Package topics creates, grows, configures and deletes topics, and serves the requests for that: CreateTopics,
// CreatePartitions, DeleteTopics, ElectLeaders and the reassignment requests.
//
// A change runs on its caller's goroutine: it locks its topics, writes the metadata, changes the directories and the
// catalog, and tells the Announcer. It returns when it is durable and in effect. Changes of different topics do not
// wait for each other's metadata I/O.
//
// The [Planner] checks a new topic as Kafka does, and chooses the replicas of new partitions.
//
// A topic's settings pass one list of rules, in rules.go, whether a user creates or changes it or a link copies them.
//
// Locks, outermost first:
//   - the topic locks of replica.Manager
//   - Admin.excusing: held while tombstones are written for absent brokers
//   - Admin.mu: the unfinished deletions; held while Announcer.Deleting queues its requests
//
// The package starts no goroutines.
package topics
