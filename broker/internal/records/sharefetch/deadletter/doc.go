// Package deadletter writes the records that a share group gives up on to the group's dead-letter topic (KIP-1191).
//
// The broker has one [Writer], and each share partition that it leads has a [Queue]. A dead letter names its record in
// Kafka's headers, and has the record's key, value and headers if the group asks for that. It goes to the source's
// partition number modulo the number of partitions, on this broker or another.
//
// The broker writes in its own name. The right to write is checked when a group is configured. The right to read is
// checked here, for each batch of copies, and is that of the group's metanode.Copier.
//
// # Guarantees
//
//   - A dead letter is reported as done when it is committed, as by a Produce with acks=all. After a failure or a
//     restart it may be written twice.
//   - If the topic is missing, breaks the rules for dead-letter topics or cannot be written, the queue logs why and
//     tries again until it is closed. Only taking the topic out of the group's configuration discards dead letters.
//   - A record that is gone, damaged, too large for the topic or not readable by the copier gets a dead letter without
//     key and value. An extra header and the log give the reason.
//   - If the record's topic names the group in gregor.retention.groups, one that is too large or not readable waits.
//
// A queue holds ranges of offsets, not records. At most 16 queues read and write at a time, each with one batch of the
// source and one of the dead-letter topic in memory.
//
// A queue has a goroutine while it is not empty. Locks, outermost first:
//   - Queue.mu
//   - Writer.mu
//
// Neither is held over I/O or a callback.
package deadletter
