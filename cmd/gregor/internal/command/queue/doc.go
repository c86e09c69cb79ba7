// Package queue implements "gregor queue", which sets up and lists job queues, and replays their dead letters.
//
// A queue is a topic, a share group that reads it, and the group's dead-letter topic. A replay writes jobs and its own
// progress in the same transactions, so that each dead letter becomes one job however often the replay is interrupted.
// The progress is kept in a compacted topic, because committed offsets expire, and the dead letters may outlive them.
package queue
