// Package vanished notices that another program has removed, replaced or unmounted what a running broker uses.
//
// Twice a second it checks each log directory, the file with the metadata, and a fixed number of partitions in turn.
// Acknowledgements do not depend on that turn, because a log that is written to checks its own active segment.
//
// A log directory that has vanished is fenced until the next start, and its logs go offline. A single replica that has
// vanished is handed to package repair.
//
// Watcher.mu is a leaf.
//
// Goroutines, from Start until its stop: one for the partitions, one for the metadata, and one for each log directory,
// so that a disk that hangs does not hide the loss of another.
package vanished
