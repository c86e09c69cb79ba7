// Package link carries the messages of a quorum over the inter-broker listener. A [Network] sends them, and a [Gate]
// passes those that arrive to an rpc.Mux.
//
// Each message is one private Kafka request, so it has the listener's TLS and login, and it needs CLUSTER_ACTION. A
// connection begins with an empty message. If that is allowed, the receiver gives the connection priority (see
// wire.Reply), so that the load and the limits of clients cannot hold up an election.
//
// A node needs its quorum to read the metadata, so the Gate listens before the broker is up. Until then, dynamic
// settings, SCRAM users and ACLs come from the node's own copy of the metadata, if it has one.
//
// Network.mu is the only lock. It is a leaf, and is not held while a connection is made, read or written.
//
// Goroutines:
//   - one for each idle connection of a Network, which notices when the other side ends it
//   - one for each attempt to connect; see package dialing
//   - one for each message that a Gate is handling
package link
