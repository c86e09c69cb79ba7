// Package zookeeper proves what stands on Apache ZooKeeper beside real Apache Kafka brokers in the same cluster.
//
// With either Kafka or gregor as the controller, topics are served to real clients and then deleted. One long test
// plays the controller itself, and sends Kafka every version of LeaderAndIsr, UpdateMetadata and StopReplica. Kafka
// also writes the recorded requests that package broker/peers is compared with.
package zookeeper
