package log

import (
	"log/slog"
	"math"
	"time"

	"gregor/log/commit"
	"gregor/log/internal/commitlog"
	"gregor/log/vfs"
)

// Config holds the settings that SetConfig can change while a log is open. They are named after Kafka's topic configs.
// A zero field means its default.
type Config struct {
	SegmentBytes       int64 // segment.bytes: the largest size of a segment; default 1 GiB
	SegmentMs          int64 // segment.ms: age at which a segment is rolled; default 7 days
	SegmentJitterMs    int64 // segment.jitter.ms: the most that is randomly subtracted from SegmentMs
	IndexIntervalBytes int   // index.interval.bytes: least distance between index entries; default 4096
	SegmentIndexBytes  int   // segment.index.bytes: the largest size of either index; default 10 MiB
	// FlushMessages (flush.messages) is the number of unsynced records that starts a sync. With 1, the default, a
	// record is visible once it is durable. Above 1 it is visible as soon as it is written, as in Kafka.
	FlushMessages int64
	FlushMs       int64 // flush.ms: age of unsynced records at which Tick starts a sync; default never
	Preallocate   bool  // preallocate: reserve the disk space of each new segment
	// Compacted (cleanup.policy has compact) allows a gap between segments. In other logs, such a gap above the
	// recovery point is taken for the result of a power cut.
	Compacted bool
	// FileDeleteDelayMs (file.delete.delay.ms) is how long a deleted segment's files stay as .deleted. It may be 0.
	FileDeleteDelayMs int64
	ProducerExpiryMs  int64 // producer.id.expiration.ms; default 1 day
	// Tiered (remote.storage.enable) allows the log to start below its first segment. Only Open reads it, for a log
	// that has no tier mark, such as one that Apache Kafka has written.
	Tiered bool
	// Mirror says that the records come from another cluster. The high watermark then starts at the checkpointed one,
	// and passes only the COMMIT markers that MirrorWriter.Release has released.
	Mirror bool
}

// Defaults of Config. They are Kafka's, except that FlushMessages is 1.
const (
	DefaultSegmentBytes       = 1 << 30
	DefaultSegmentMs          = 7 * 24 * 60 * 60 * 1000
	DefaultIndexIntervalBytes = 4096
	DefaultSegmentIndexBytes  = 10 << 20
	DefaultProducerExpiryMs   = 24 * 60 * 60 * 1000
)

func (c Config) withDefaults() Config {
	setDefault(&c.SegmentBytes, DefaultSegmentBytes)
	c.SegmentBytes = min(c.SegmentBytes, math.MaxInt32) // positions in an index have 32 bits
	setDefault(&c.SegmentMs, DefaultSegmentMs)
	setDefault(&c.IndexIntervalBytes, DefaultIndexIntervalBytes)
	setDefault(&c.SegmentIndexBytes, DefaultSegmentIndexBytes)
	setDefault(&c.FlushMessages, 1)
	setDefault(&c.FlushMs, int64(1)<<62)
	setDefault(&c.ProducerExpiryMs, DefaultProducerExpiryMs)
	return c
}

func setDefault[T int | int64](field *T, value T) {
	if *field <= 0 {
		*field = value
	}
}

// Committer connects a log to what makes it durable. With the zero value, the caller uses Log.Flush. Otherwise Dirty is
// required and the other fields may be nil. The functions are called with locks of the log held.
type Committer struct {
	// Dirty is told when there are bytes to sync; see commit.Committer.Dirty.
	Dirty func(commit.Source)
	// Hurry is called when a writer waits for a sync in order to close a file.
	Hurry func()
	// Pacer paces the bulk writers of the file system.
	Pacer *commit.Pacer
	// CommitLog is the log's place in the commit log of its directory.
	CommitLog *commitlog.Partition
	// Appended is told the size of each append.
	Appended func(bytes int)
	// HighWatermarkMoved is called when a limited high watermark rises, which may be long after the last write.
	HighWatermarkMoved func()
	// RecordContents stores Log.Contents: durably before files are removed or replaced, and again after a replacement.
	RecordContents func(durably bool) error
}

// Options tell Open where a log is and what is known about its last stop.
type Options struct {
	FS     vfs.FS
	Dir    string // the partition's directory; created if missing
	Config Config
	// Handles holds the open files of all logs that share it. If it is nil, the log has a cache of its own.
	Handles   *HandleCache
	Committer Committer
	Logger    *slog.Logger     // nil: discard
	Now       func() time.Time // nil: time.Now
	// Earliest returns a lower bound of the current time. It is set in a cluster, where Now may be wrong: records then
	// expire by Earliest, and producers by the monotonic clock. If it is nil, both expire by Now.
	Earliest func() time.Time
	// Offline, if set, is called once when a storage failure takes the log offline. Locks are held, so it must neither
	// block nor use the log.
	Offline func()
	// RecoveryPoint is the offset below which everything was durable at the last checkpoint; 0 when there was none.
	RecoveryPoint int64
	// LogStart is the checkpointed log start offset, -1 when there was none.
	LogStart int64
	// CleanBelow is the checkpointed offset below which the log is compacted, 0 when there was none.
	CleanBelow int64
	// Replicated means that the partition has other replicas. The high watermark then starts at the checkpointed
	// HighWatermark, and stays there until Lead or Follow.
	Replicated    bool
	HighWatermark int64
	// Contents is the last stored Log.Contents, or empty. Records that it lists and the files lack become Losses.
	Contents string
	// Clean means that the last stop synced everything, so Open makes only cheap checks.
	Clean bool
	// FastBoot skips validation: the files are taken as they are up to the last whole entry. A log that ends in
	// zeros written ahead of its records is validated nevertheless.
	FastBoot bool
	// KeepGaps means that the recovery point was lost, so a gap between segments is not taken for a power cut.
	KeepGaps bool
	// CheckStart says that without Contents, LogStart may be wrong and the oldest segments may have been removed.
	// Unless the files confirm the log start, a replica waits for Log.CompareStart, and any other log renames what is
	// below it.
	CheckStart bool
	// Link is called by Open for each segment file that is a symbolic link. Its error fails Open. It may be nil.
	Link func(path string) error
}
