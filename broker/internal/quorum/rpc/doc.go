// Package rpc defines the messages that the nodes of a quorum exchange, and who sends and receives them. It knows no
// socket: a [Network] carries the messages, and a [Mux] passes those that arrive to their handlers.
//
// Every message but Hello names its quorum and its receiver, and the Mux rejects it if either is another. A node of
// another cluster, or an empty disk at a member's address, can therefore neither vote nor be overwritten.
//
// Mux.mu is the only lock. It is a leaf, and is not held while a handler runs. The package starts no goroutines.
package rpc
