// Package logend asks replicas where their logs end, so that an election can choose the best one.
//
// The request is a ListOffsets for the latest offset with the replica id of a debugging tool, which Apache Kafka
// answers with the log end of any replica. A tagged field of our own asks for more: gregor then responds also for a
// partition without a leader, gives the leader epoch of the last record instead of the current one, and adds its high
// watermark to each partition under the same tag. gregor cluster elect sends this request too.
//
// The package has no locks and starts no goroutines.
package logend
