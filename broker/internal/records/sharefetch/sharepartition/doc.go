// Package sharepartition is the state machine of one share partition (KIP-932): which records of a topic partition a
// share group has finished with, which are locked by which member, and how often each has been delivered.
//
// The machine has no I/O, clock, lock or goroutine, and it is not safe for concurrent use. Its driver, on the leader of
// the topic partition, reads the log from [Partition.NextOffset], passes the batches to [Partition.Acquire], carries
// out the [Effects] of each event, and calls [Partition.Tick] at [Partition.Deadline]. Any event can change
// NextOffset and Deadline. Times are on a monotonic clock that is never negative.
//
// # Guarantees
//
//   - An acknowledgement is answered once it is durable. A record whose acceptance was answered is never delivered
//     again.
//   - An acknowledgement is applied as a whole or not at all. If its write fails, the member still holds the records.
//   - A record is delivered again only after its delivery count is durable, and never beyond the delivery limit.
//     Acquiring writes nothing, so a delivery that is under way when the partition is unloaded is not counted.
//   - With a back-off, a released record is not delivered again before its wait has passed, except after a load.
//   - A record is handed to the dead-letter topic only after that decision is durable, and again after each load until
//     it is archived.
//
// # Writes
//
// Any number of writes can be in flight, and no two change the same record. A write that failed may still reach the
// log, and writes may reach it in any order. That is safe because the share coordinator never lowers the start offset,
// and of two states of a record it keeps the one with the higher delivery count, and then the higher state.
//
// # Cost
//
// State is kept for ranges of offsets, not for records. An event takes time in proportion to its own size and to the
// number of ranges after the start offset.
package sharepartition
