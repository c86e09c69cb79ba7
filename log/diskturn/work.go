package diskturn

// Work is a kind of bulk work. The kinds take turns, so many consumers do not crowd out one compaction.
type Work uint8

// The kinds of work.
const (
	Consumers Work = iota
	Replication
	Compaction
	// RemoteStore is the backup and tiered storage.
	RemoteStore
	Archive
	Scrub
	Move
	Mirror
	KeyIndex
	// Search is a scan of records by the broker itself, such as for gregor find or for delayed delivery.
	Search
	// Spill is the temporary files of requests that are too large for the memory limit.
	Spill
	// Kinds is the number of kinds.
	Kinds
)

// String returns the label of the work in metrics.
func (w Work) String() string {
	return [Kinds]string{
		"consumers", "replication", "compaction", "remote_store", "archive", "scrub", "move", "mirror", "key_index",
		"search", "spill",
	}[w]
}
