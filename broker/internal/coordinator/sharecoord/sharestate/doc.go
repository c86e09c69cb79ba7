// Package sharestate is the durable state of a share-partition: how far one share group has come in one partition of a
// topic, and what has happened to the records after that point.
//
// A [Machine] holds the [State] of one [Key]. It has no I/O, clock, lock or goroutine: it takes a [Request] and the
// time, and returns the records to append to __share_group_state and the replies to give. The records have Apache
// Kafka's format. A snapshot holds the whole state, and each update after it holds what has changed.
//
// # Guarantees
//
//   - A reply tells only of committed state. It waits for its own write and for the earlier ones that it depends on.
//   - If a write fails, the state is what the records that did reach the log add up to.
//   - Writes commute and may be repeated. The start offset only grows, and of two states of one record the one with the
//     higher delivery count wins, or else the one that is further along.
//   - A read with a new leader epoch fences earlier leaders of the partition, and an initialization fences everybody
//     who read the state before it.
package sharestate
