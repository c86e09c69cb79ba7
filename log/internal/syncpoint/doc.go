// Package syncpoint records where the last sync of each log in a directory ended, and how far its commit log is.
//
// The checkpointed recovery point is up to a minute old, and above it a damaged or shortened segment looks like a write
// that a power cut has torn. A sync point tells them apart. It is written after the sync that it describes, so it is true
// whether or not it reaches the disk, and needs no sync of its own. After a kill it is current; after a power cut it may
// be older. Only taking a point back must be durable, before the records go.
//
// A missing or damaged file only means less evidence.
//
// # Locks
//
//	File.syncing  held over a sync of the file, for which no writer of a point waits
//	File.mu       a leaf
package syncpoint
