// Package segments is the metadata of remote segments: Kafka's records in __remote_log_metadata, and the state that
// they add up to. It does no I/O.
//
// A [Table] applies the [Record]s of one partition, and hands out immutable [Set]s. A [View] is a Set as one replica
// sees it: only the segments that belong to the replica's history of leader epochs count.
package segments
