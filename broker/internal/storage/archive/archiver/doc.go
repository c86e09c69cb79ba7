// Package archiver copies the expired segments of topics with gregor.archive to gregor.archive.dir.
//
// Retention never waits for a copy. It asks [Archiver.Keep], which answers from memory with the offset below which
// everything is durable in the archive, and the archiver wakes it when that offset has moved. A broken archive
// therefore keeps the segments of archived topics, and has no effect on other topics.
//
// Only the leader archives. A follower keeps everything until the leader's log start has passed it, so no replica
// deletes an offset that no broker has archived. Progress is not stored, and counts for one leader epoch: after a
// restart or an election the archiver begins at the log start, and compares what it finds in its folder with the log.
//
// Locks: Archiver.mu, a leaf that is never held over I/O.
//
// Goroutines: a copier.Queue with one worker if the broker has a folder, ended by [Archiver.Stop].
package archiver
