// Package reader serves the records of remote segments from a cache.
//
// A segment is cut into chunks at batches that its offset index names, so no batch spans two chunks. A chunk is loaded
// with one ranged request and checked batch by batch on its way into a file, from which it is sent like a part of a
// local segment. The file has no name, so it ends with the process and no program finds it in the directory. Of the
// indexes, a few entries for each chunk stay in memory.
//
// A read never waits: it starts the load, and says when to try again. See docs/design/tiered.md.
//
// Locks:
//   - Reader.mu: the cache, the loads and the borders of all indexes; never held over I/O
//
// Goroutines, ended by [Reader.Close]:
//   - one for each running load, at most remote.log.reader.threads each for chunks, indexes and aborted transactions
//   - one that retries loads and shrinks the cache, and sleeps while there is neither
package reader
