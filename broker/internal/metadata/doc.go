// Package metadata serves the requests with which clients discover brokers, topics and partition leaders. It reads
// only the catalog and the cluster snapshot, and has no locks or goroutines of its own.
package metadata
