// Package selector finds the partitions that a user names as in "orders:0-3,7", and their offsets. It uses only Kafka
// requests, so it also works for partitions that Apache Kafka leads.
//
// The package has no locks and no goroutines.
package selector
