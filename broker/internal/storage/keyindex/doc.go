// Package keyindex tells a search which offsets of a log cannot have a key, for topics with gregor.key.index=true.
//
// A segment's index is a file beside it, such as 00000000000000000000.keyindex. It is a row of chunks, each of
// which covers the next batches of the segment and maps hashes of their keys to offsets. The active segment gets short
// chunks as it grows, and these are built again as one when they add up. Every replica builds its own.
// What is too little for a chunk has a filter of 4 KiB in memory.
//
// An index never decides that a record has a key, only where a search has to read. Whatever is in doubt is read:
//
//   - A chunk has a digest of the offset, size, leader epoch and checksum of all its batches. It is used only for a
//     [log.SegmentID] from which it was built or against which that digest was checked. So it does not matter who has
//     changed a segment, or when.
//   - Each part of the file that a lookup reads has a checksum, which also covers the chunk's header. So the file is
//     never synced, and is rewritten in place under its readers.
//
// One goroutine builds, checks and removes all index files. It runs only while a topic has the setting or files left
// over, and works for a small share of the time. While it builds it holds 16 MiB of entries and one batch.
//
// Indexer.mu guards the set of topics and is a leaf. Lookups take no lock.
package keyindex
