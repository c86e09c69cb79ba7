package logdir

import (
	"cmp"
	"errors"
	"log/slog"
	"runtime"
	"sync"
	"time"

	"gregor/internal/files/osfile"
	"gregor/internal/invariants"
	"gregor/log"
	"gregor/log/commit"
	"gregor/log/vfs"
)

// Errors of a directory, besides ErrIdentity.
var (
	// ErrInUse is a directory whose lock is held.
	ErrInUse = errors.New("log directory is in use by another process")
	// ErrClosed is any change after Close.
	ErrClosed = errors.New("log directory is closed")
	// ErrExists is the creation of a partition that is there, or whose directory is.
	ErrExists = errors.New("partition exists already")
	// ErrNotFound is the deletion of a partition that is not there.
	ErrNotFound = errors.New("no such partition")
)

// Defaults of Options, as in Kafka.
const (
	DefaultFileDeleteDelay       = time.Minute
	DefaultCheckpointInterval    = time.Minute
	DefaultHighWatermarkInterval = 5 * time.Second
	// DefaultIdleHandles is the number of read handles that a directory keeps open without a reader.
	// It keeps fewer if the limit of open files is low.
	DefaultIdleHandles = 1024
)

const defaultCommitLogBytes = 512 << 20

// Options say which directory is opened, and how.
type Options struct {
	FS  vfs.FS
	Dir string // made when missing
	// BrokerID and ClusterID must be those of meta.properties, if it is there. -1 and "" stand for what is there; with nothing there the
	// id is 0 and the cluster a new one.
	BrokerID  int32
	ClusterID string
	// BrokerEpoch goes into the marker of a clean stop; 0 is right without a cluster.
	BrokerEpoch int64

	// Config gives the configuration of a topic's logs; nil: the defaults. It is called from several goroutines.
	Config func(topic string) log.Config
	// Replicated is log.Options.Replicated of an existing log; nil: none is. It is called from several goroutines.
	Replicated func(TopicPartition) bool
	// Handles and Committer are shared with other directories on the same file system; nil: the Dir has its own. They are
	// closed by whoever made them, after the Dir.
	Handles   *log.HandleCache
	Committer *commit.Committer

	// Offline is log.Options.Offline of each log. A Set also calls it when it has opened such a log again.
	Offline func()
	// Checkpointed, if set, is told the result of each attempt to bring all checkpoints of a directory up to date. It
	// must not block.
	Checkpointed func(dir string, err error)
	// Removed, if set, is told the result of each attempt to remove the directory of a deleted partition. It must not
	// block.
	Removed func(path string, err error)
	// MoveWaits, if set, is told again and again why the move to a directory waits for room, and then nil. It must not
	// block.
	MoveWaits func(path string, err error)

	Logger   *slog.Logger     // nil: discard
	Now      func() time.Time // nil: time.Now
	Earliest func() time.Time // see log.Options
	Parallel int              // logs opened, made or closed at once; 0: twice the cores
	FastBoot bool             // gregor.fast.boot: logs are not validated

	// FileLimit is the number of files that the process may have open, of which the logs take about half, however many
	// they are. 0: the limit of the operating system.
	FileLimit int

	// CommitLogBytes is the size up to which the commit log grows. 0: 512 MiB. Below 1 MiB there is none, and each log
	// syncs its own segments.
	CommitLogBytes int64

	FileDeleteDelay    time.Duration // file.delete.delay.ms, from Delete to the removal of the files; 0: the default; below 0: none
	CheckpointInterval time.Duration // log.flush.offset.checkpoint.interval.ms; 0: the default
	// HighWatermarkInterval is replica.high.watermark.checkpoint.interval.ms, for replicated logs; 0: the default.
	HighWatermarkInterval time.Duration

	open         opener // tests have logs of their own
	renewalBytes int64  // and renew the hints sooner
}

// store is what a Dir needs of a *log.Log.
type store interface {
	commit.Source
	StartOffset() int64
	HighWatermark() int64
	RecoveryPoint() int64
	CleanBelow() int64
	Rename(newDir string) error
	Close() error
	Abandon()
}

type opener func(log.Options) (store, error)

func openLog(o log.Options) (store, error) {
	l, err := log.Open(o)
	if err != nil {
		return nil, err // not a store with a nil *log.Log in it
	}
	return l, nil
}

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Parallel <= 0 {
		o.Parallel = 2 * runtime.GOMAXPROCS(0)
	}
	if o.FileLimit <= 0 {
		o.FileLimit = osfile.Limit()
	}
	if o.Config == nil {
		o.Config = func(string) log.Config { return log.Config{} }
	}
	o.FileDeleteDelay = cmp.Or(o.FileDeleteDelay, DefaultFileDeleteDelay)
	if o.CheckpointInterval <= 0 {
		o.CheckpointInterval = DefaultCheckpointInterval
	}
	if o.HighWatermarkInterval <= 0 {
		o.HighWatermarkInterval = DefaultHighWatermarkInterval
	}
	o.CommitLogBytes = cmp.Or(o.CommitLogBytes, defaultCommitLogBytes)
	o.renewalBytes = cmp.Or(o.renewalBytes, invariants.Threshold[int64]("recovery-bound", defaultRenewalBytes, 16<<10))
	if o.open == nil {
		o.open = openLog
	}
	return o
}

// newHandleCache gives a quarter of the file limit to segments that are written and a quarter to files that are read.
// The rest is for connections, and for files that are open for a moment.
func (o Options) newHandleCache() *log.HandleCache {
	quarter := o.withDefaults().FileLimit / 4
	c := log.NewHandleCache(o.FS, min(quarter, DefaultIdleHandles))
	c.SetLimits(quarter, quarter)
	return c
}

// reserveFiles prepares the process for the open segments of the checkpointed partitions.
func (s *Set) reserveFiles() (wait func()) {
	partitions := 0
	for _, d := range s.live() {
		partitions += len(d.read[recoveryPoints])
	}
	var reserving sync.WaitGroup
	reserving.Go(func() { osfile.ReserveDescriptors(min(partitions, s.opts.FileLimit/2)) })
	return reserving.Wait
}

// createBatch is how many new partitions wait for one sync. Each holds its partition.metadata open until then.
func (o Options) createBatch() int { return max(1, min(o.FileLimit/8, 1000)) }
