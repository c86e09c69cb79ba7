// Package txnweb serves the transactions that hold back read_committed consumers, as pages and as JSON, and aborts
// them.
//
// The package has no locks and no goroutines.
package txnweb
