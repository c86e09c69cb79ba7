// Package admin serves Kafka's requests about the quorum: DescribeQuorum, and UnregisterBroker, which removes a node.
// Only a node of the built-in quorum has these routes. Any node answers them, by asking the leader.
//
// RemoveRaftVoter and AddRaftVoter are not served, because package roster chooses the voters and would undo them.
//
// The package has no locks and no goroutines.
package admin
