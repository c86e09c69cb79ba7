package commit

// Source is something with unsynced bytes, in practice a log. The committer calls it from its own goroutines,
// but makes only one call at a time among all its sources, so a slow call holds up the others. It begins no sync of a
// source before its last one has ended.
type Source interface {
	// BeginSync says what a sync that starts now would cover. The returned value is handed back to EndSync. An ok of false
	// means that there is nothing to sync any more.
	BeginSync() (target Target, ok bool)
	// EndSync reports that everything covered by target is durable, or why it is not. An error is final: the bytes may be
	// lost although a later sync succeeds, so the source must go offline. The exception is EMFILE or ENFILE from
	// opening a file to sync it.
	EndSync(target Target, err error)
}

// Target is a point in a source that a sync covers.
type Target struct {
	// Files are to be synced, oldest first: one in nearly every case, more after a segment roll.
	Files []Syncer
	// Offset and Position are the source's own: the log end offset that the sync makes durable, and where it lies.
	Offset   int64
	Segment  int64
	Position int64
	// Bytes is how much was written since the last sync, 0 if that is not known.
	Bytes int64
	// Awaited says that clients wait for this sync, so bulk writers should leave room for the next.
	Awaited bool
}

// Syncer is a file as the committer sees it.
type Syncer interface {
	Sync() error
}

// WritebackStarter is a Syncer that can send its data to the disk without waiting for it. The committer does so for all
// files of a round before it syncs the first, so that they share a journal commit and a flush of the disk's cache.
type WritebackStarter interface {
	StartWriteback()
}
