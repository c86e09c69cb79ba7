// Package boltfile creates and opens bbolt files, and checks their structure before bbolt relies on it.
//
// bbolt trusts its pages. A wrong count hides keys, a wrong free list lets the next write overwrite data, a wrong page
// number can recurse without end, and a broken meta page silently undoes the last transaction. Its own Tx.Check follows
// the same pointers through mapped memory in another goroutine, where a fault ends the process.
//
// Keys and values have no checksums in bbolt, so their owner must check them.
//
// bbolt reads through a mapping. Go cannot preempt a goroutine in a page fault, so if the disk hangs, the next garbage
// collection stops the whole process. On Linux, a [File] therefore has bbolt map a copy in memory of the pages that are
// in use. bbolt still writes and syncs the file on the disk itself. After each transaction, the File reads the new pages
// into the copy. Locking the mapping in memory would need a privilege.
//
// Lock order:
//   - File.write
//   - File.readers
package boltfile
