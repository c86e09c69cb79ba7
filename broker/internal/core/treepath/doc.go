// Package treepath creates nodes of the metadata tree together with the nodes above them.
//
// Other brokers may be creating the same nodes, so a node that appears in the meantime is no error.
//
// The package has no locks and no goroutines.
package treepath
