// Package shapes gives every client, with its default settings, logs in which some offsets have no record: skipped
// offsets after a restore, an accepted loss, and logs that end in an empty batch or in an abort.
//
// A client reads each log as a consumer and, if it can, as a worker of a share group. It then waits, while the test
// counts its fetches, and must get a new record. Without the long tests, only a sample of the clients runs.
//
// Each client is a process with the arguments BROKER TOPIC:OFFSET..., and has one consumer for each topic. It prints
// "record TOPIC OFFSET" for each record and, if it can tell, "end TOPIC" when it has reached the end offset. Any other
// line is an error.
//
// A file and a queue must also survive a lost disk, with kcat and the manual's Python worker.
package shapes
