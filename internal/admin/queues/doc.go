// Package queues sets up a job queue, and replays its dead letters. A queue has three topics, whose retention waits for
// it, and a share group. The package serves gregor queue, declared state and the console. Errors name the fields of a
// [Queue] by their flags.
//
// A [Replay] writes jobs and its own progress in the same transactions, so that each dead letter becomes one job
// however often it is interrupted. The progress is kept in a compacted topic, because committed offsets expire, and the
// dead letters may outlive them.
package queues
