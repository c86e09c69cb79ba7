// Package admin serves Kafka's requests about the quorum: DescribeQuorum, and UnregisterBroker, which removes a node.
// Any node of the built-in quorum answers them, by asking the leader. A single broker serves [SingleBrokerRoute].
//
// RemoveRaftVoter and AddRaftVoter are not served, because package roster chooses the voters and would undo them.
//
// The package has no locks and no goroutines.
package admin
