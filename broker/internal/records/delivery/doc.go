// Package delivery hands the records of topics with gregor.deliver.to to their targets when they are due.
//
// The leader of each such partition runs a worker. It keeps the waiting records in a timetable, and delivers them in
// rounds: it stores which records a round has, and then writes one idempotent batch to each partition of the target.
// Whoever leads the partition next repeats the stored round. docs/design/delivery.md explains why that is safe.
//
// # Guarantees
//
//   - A committed record is written to the target once, and not before it is due by the clock of the source's leader.
//     Aborted records are not delivered.
//   - If a record cannot be written, it and the records due after it wait. The worker logs why and tries again.
//   - replica.Partition.FirstUndelivered never passes a record that may still have to be written.
//
// The records in memory take about memoryBudget in all, unless millions are due at scattered times. At most half of
// the cores read logs at a time.
//
// Locks: Engine.mu and worker.mu are leaves.
//
// Goroutines: one for each worker, one for its round in progress, and up to maxWrites for that round's batches.
package delivery
