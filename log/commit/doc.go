// Package commit makes written bytes durable for all logs of one file system, sharing syncs between them (group commit).
//
// A round takes all dirty sources and syncs their files concurrently. It starts at once unless a few are running
// already; a source that reports new bytes meanwhile shares the next. One syncfs replaces the syncs of many files, but
// only if the kernel's count of dirty memory shows that it has little else to write. A source with many unsynced bytes
// is synced beside the rounds. EndSync(nil) means that everything that BeginSync named is durable.
//
// Failures. An error goes to every source that the failed call covered. After the first one each file is synced by itself
// for ever: the kernel reports a write error once per descriptor, so a later syncfs would say success for bytes that a
// source outside the failed round lost, while each file's own descriptor still reports them.
//
// Goroutines. A Committer owns one, which calls BeginSync and syncfs. Each round has up to 32 more, and each large sync
// one. They end with their work, so nothing runs when nothing is dirty.
//
// Locks. Committer.mu is a leaf: Dirty takes it below the log's lock, and nothing is called under it. Pacer.mu is a
// leaf too. Committer.calling is held over BeginSync and EndSync, so it comes before the locks of all sources.
package commit
