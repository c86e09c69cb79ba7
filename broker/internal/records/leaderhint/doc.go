// Package leaderhint names the current leader of a partition in the error responses of Produce and Fetch (KIP-951), so
// that a client can go there without asking for metadata first.
//
// The package has no locks and starts no goroutines.
package leaderhint
