// Package recall brings the remote records of a stopped broker back to its disk. It is the logic of gregor data recall.
//
// The copies are found by listing the store, and chosen by the log's leader epochs. Each becomes a segment with its
// indexes, the newest first, so that an interrupted run leaves no gap and can be repeated. Tiering is turned off last.
// The store is only read.
package recall
