// Package quorumtest runs quorums in one process for tests. A [Network] carries messages in memory, and loses or
// delays them on request. A [Cluster] is a set of nodes on such a network. Both work inside a testing/synctest bubble,
// where timeouts take no real time.
//
// Locks, both leaves:
//
//   - Network.mu guards the listeners and the faults.
//   - Cluster.mu guards the running nodes.
//
// Each message has a goroutine, which ends when the message has been handled. Network.Wait waits for them.
package quorumtest
