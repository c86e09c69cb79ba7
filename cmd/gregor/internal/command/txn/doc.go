// Package txn implements "gregor txn": it lists and aborts open and hanging transactions.
package txn
