// Package partitioner chooses the partition for a key as Kafka's producers do. It has no locks or goroutines.
package partitioner
