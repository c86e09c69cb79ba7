// Package topiclock serializes the changes of each topic while changes of different topics run in parallel.
//
// A caller takes all the topics that it needs in one call, and must unlock them before it calls again. That rules out
// deadlocks. Names that differ only in '.' and '_' share a lock, because Kafka lets only one of them exist.
//
// Table.mu is a leaf lock. The package starts no goroutines.
package topiclock
