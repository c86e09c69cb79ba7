// Package listeners binds the broker's listeners and decides which addresses clients and other brokers are given.
// Listeners, advertised addresses and connection limits can change while the broker runs (KIP-226, KIP-402, KIP-612).
//
// It joins packages tlsconfig, sasl and authn into the protection of each listener. A socket has its protection before
// it is bound, and no change at run time takes any away.
//
// A node of the built-in quorum binds its inter-broker listener before the others: see [Set.OpenInterBroker].
//
// Two jobs may run until Close: one tries the broker's own login, and one refreshes the keys of identity providers.
//
// dialedAddresses.mu is a leaf. Readers see an immutable list of listeners;
// package dynconfig makes one change at a time.
package listeners
