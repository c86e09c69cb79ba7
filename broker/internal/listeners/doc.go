// Package listeners binds the broker's listeners and decides which addresses clients and other brokers are given.
// Listeners, advertised addresses and connection limits can change while the broker runs (KIP-226, KIP-402, KIP-612).
//
// The package has no locks and starts no goroutines that outlive a call. Readers see an immutable list of listeners;
// package settings makes one change at a time.
package listeners
