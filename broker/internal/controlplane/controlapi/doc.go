// Package controlapi serves the requests that the controller of a cluster sends to its brokers: LeaderAndIsr,
// StopReplica and UpdateMetadata.
//
// A request locks the topics that it names, passes the Fence, and is then applied by the replica manager. Because the
// epochs are compared under the locks, a request of an old controller cannot overtake one of its successor. The only
// metadata I/O is reading the configuration of a topic that is new to this broker, and the broker's registration if a
// request has an unknown broker epoch.
//
// Locks, outermost first:
//   - the topic locks of replica.Manager
//   - Fence.mu: held over nothing that blocks
//
// The package starts no goroutines.
package controlapi
