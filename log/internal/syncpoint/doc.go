// Package syncpoint records where the last sync of each log in a directory ended, and how far its commit log is.
//
// The checkpointed recovery point is up to a minute old, and above it a damaged or shortened segment looks like a write
// that a power cut has torn. A sync point tells them apart. It is written after the sync that it describes, so it is
// true whether or not it reaches the disk. After a kill it is current. A sync of the file begins within a second, which
// bounds its age after a power cut. A log waits for a sync only with the first point in each segment, and when it takes
// a point back, before the records go.
//
// A missing or damaged file only means less evidence.
//
// # Locks
//
//	File.syncing  held over a sync of the file, for which no writer of a point waits
//	File.mu       a leaf
package syncpoint
