// Package txnweb serves the transactions that hold back read_committed consumers, as pages and as JSON. It only reads:
// the pages show the command that aborts a transaction.
//
// The package has no locks and no goroutines.
package txnweb
