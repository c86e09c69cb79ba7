// Package boltfile creates bbolt files, and checks their structure before bbolt relies on it.
//
// bbolt trusts its pages. A wrong count hides keys, a wrong free list lets the next write overwrite data, a wrong page
// number can recurse without end, and a broken meta page silently undoes the last transaction. Its own Tx.Check follows
// the same pointers through mapped memory in another goroutine, where a fault ends the process.
//
// Keys and values have no checksums in bbolt, so their owner must check them.
package boltfile
