// Package queue implements "gregor queue", which sets up, lists and deletes job queues, and replays their dead letters.
//
// A queue is a topic, a share group that reads it, and the group's dead-letter topic.
package queue
