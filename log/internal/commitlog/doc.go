// Package commitlog makes small appends to all logs of a directory durable with one write.
//
// An append goes to its segment as always. Its bytes are also copied into a frame of the directory's commit log, and
// count as durable once that frame is. The segments are synced later, which frees the frames. After a crash, package
// log puts the entries back that a segment has lost.
//
// The commit log is only a shortcut. Whenever it is missing, full or broken, it declines an append or reports that it
// was not written, and the log syncs its own segment.
//
// # Files
//
//	format     the header, frames and entries on the disk
//	read       what a file holds after a crash
//	loss       what a damaged, outdated or missing one means for the logs
//	syncpoints the evidence that is kept outside the file
//	commitlog  opening and closing
//	partition  the calls of one log
//	write      rounds
//	space      which chunks are in use, and when to grow or free them
//	file       creating and growing the file
//	pass       syncing segments to free it
//
// # Locks
//
// Log.mu is a leaf below all locks of a log, and is never held over I/O or a call of an Owner.
//
// # Goroutines
//
// One writes the rounds that no caller of Commit writes itself, and one manages the space. Both sleep while idle.
package commitlog
