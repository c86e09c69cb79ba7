// Package zookeeper proves what stands on Apache ZooKeeper beside real Apache Kafka brokers in the same cluster.
//
// With either Kafka or gregor as the controller, topics are served to real clients and then deleted. One long test
// plays the controller itself, and sends Kafka every version of LeaderAndIsr, UpdateMetadata and StopReplica. Kafka
// also writes the recorded requests that package broker/internal/core/peers is compared with.
//
// The tests use Kafka 3.9.1, and also move metadata to ZooKeeper and back. The long ones add Kafka 2.8.2, and outages
// of ZooKeeper and of brokers.
package zookeeper
