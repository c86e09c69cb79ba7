// Package commitlog makes appends to all logs of a directory durable with one write.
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
//	replay     reading a partition's appends back
//	loss       what a damaged, outdated or missing one means for the logs
//	syncpoints the evidence that is kept outside the file
//	commitlog  opening and closing
//	partition  the calls of one log
//	frame      filling frames
//	write      writing several at a time, and reporting them in order
//	disk       the measured latency and bandwidth, and the decisions that follow from them
//	space      which chunks are in use, and when to grow or free them
//	file       creating and growing the file
//	handle     durable writes to it
//	pass       syncing segments to free it
//	erase      overwriting freed frames after a deletion
//	invariants the rules that only a bug can break
//
// # Locks
//
// Log.mu is a leaf below all locks of a log, and is never held over I/O or a call of an Owner.
//
// # Goroutines
//
// There is one writer for each frame that can be in flight, one goroutine manages the space, and one erases. All sleep
// while idle.
package commitlog
