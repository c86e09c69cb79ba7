// Package emptyfetch decides what a Fetch response without records means. Every reader that passes over offsets
// because of such a response asks [GapEnd] first.
//
// Apache Kafka, and gregor up to release 0.6, send no records and no error in four cases. Only the last is a gap:
//   - The client is over its quota.
//   - The records are in tiered storage, which is slow or down.
//   - The offset was not committed yet when the log was read, as on a new leader.
//   - Compaction has removed every batch from the offset to the end of the log.
//
// Markers and aborted transactions need no rule, because their batches are sent.
package emptyfetch
