// Package redundancy finds what the loss of any one node or rack would stop, and says how to prevent that. It judges
// where the replicas and voters are, as if all were in sync: those that are not have problems of their own.
//
// The package does no I/O, and has no locks and no goroutines.
package redundancy
