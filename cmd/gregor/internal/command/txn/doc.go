// Package txn implements "gregor cluster txn": it lists and aborts open and hanging transactions.
package txn
