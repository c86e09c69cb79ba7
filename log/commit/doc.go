// Package commit makes written bytes durable for all logs of one file system, sharing syncs between them (group commit).
//
// A round takes all dirty sources and syncs their files concurrently. It starts at once unless a few are running
// already; a source that reports new bytes meanwhile shares the next. A source with many unsynced bytes is synced
// beside the rounds. EndSync(nil) means that everything that BeginSync named is durable. It is called at once, but
// the source then waits briefly for the others of its round, so that they share the next one too.
//
// Mostly bulk appends wait for these syncs. The commit log of their directory acknowledges the others (package logdir).
//
// Goroutines. A Committer owns one, which calls BeginSync. Each round has up to 32 more, and each large sync one. They
// end with their work, so nothing runs when nothing is dirty.
//
// Locks. Committer.mu is a leaf: Dirty takes it below the log's lock, and nothing is called under it. So are Pacer.mu
// and exit.mu. Committer.calling is held over BeginSync and EndSync, so it comes before the locks of all sources.
package commit
