package tierlog

import "context"

// MarkDir is the subdirectory of a log that Tier.Mark makes. Frozen: this is on disk.
//
// Releases without tiered storage would take the first local segment for the log start, and the other brokers would
// then delete the remote records. Those releases fail to remove a directory with this suffix, and so leave the
// partition offline and unchanged.
const MarkDir = "tiered-needs-newer-gregor.cleaned"

// Tier is the part of a log that tiered storage uses. All methods may be called concurrently.
type Tier interface {
	// LocalStart is the first offset that Log.Read serves. It is never below Log.StartOffset.
	LocalStart() int64
	// Epochs returns the leader epochs in ascending order. The first ones may end below the log start.
	Epochs() []Epoch
	// Skips returns the ranges that restores have skipped in the local segments, and in those deleted since the log was
	// opened. It reads the start of each segment with MinSkipped or more offsets, once.
	Skips() Skips
	// StartFor is Skips.StartFor for the local segments. It does not lead below the local start.
	StartFor(offset int64) int64
	// UndecidedBelow reports whether a transaction whose outcome is not known began below offset. Its first records
	// may have left the log.
	UndecidedBelow(offset int64) bool

	// Mark durably notes that the log may start below its first segment. DeleteCopied does so too, but the disk may
	// be full by then. It writes only if the log start or the leader epochs have changed.
	Mark() error
	// Unmark makes the log an ordinary one again. It does nothing while there are records below the local start.
	Unmark() error

	// Expired returns the offset below which the closed segments exceed the given local retention; -1 is no limit.
	// With roll, an active segment that exceeds it too, or segment.ms, is closed, so that it can be copied.
	Expired(ctx context.Context, ms, bytes int64, roll bool) (below int64, err error)
	// DeleteCopied deletes the closed, committed segments that end at or below the result of copied, and leaves the
	// log start where it is. copied is called while the log cannot be truncated, and must not block.
	DeleteCopied(copied func() int64) (segments int, bytes int64, err error)

	// Export syncs and opens the rest of a closed segment, beginning with the batch that holds from.
	Export(from int64) (Export, error)
	// BatchCRC returns the stored checksum of the batch that holds a local offset.
	BatchCRC(offset int64) (uint32, error)

	// LocalSeed returns what another replica needs in order to begin at the first local segment.
	LocalSeed() (Seed, error)
	// Seed makes an empty log, which ends at or below s.Start, continue at s.Next. A crash leaves it either empty or
	// seeded. The log must have no checkpoint above 0, as is the case when it is new.
	Seed(s Seed) error
}

// Epoch is a leader epoch with its first offset.
type Epoch struct {
	Epoch int32
	Start int64
}

// Seed describes a log whose records are all in the remote store.
type Seed struct {
	Start, Next int64 // the log start, and the first offset that will be local
	// Snapshot is the producer snapshot at Next. It may list a producer's recent batches before its actual entry.
	Snapshot []byte
	// Epochs is a leader-epoch-checkpoint that covers the offsets from Start to Next.
	Epochs []byte
}
