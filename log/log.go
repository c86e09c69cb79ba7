package log

import (
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/invariants"
	"gregor/log/diskturn"
	"gregor/log/producer"
	"gregor/log/vfs"
)

// Log is the log of one partition. All methods may be called concurrently.
type Log struct {
	fs        vfs.FS
	handles   *HandleCache
	logger    *slog.Logger
	now       func() time.Time
	onOffline func() // Options.Offline
	// stopsAtBug is invariants.Enabled, except in the tests of what a release does.
	stopsAtBug bool

	earliest func() time.Time // Options.Earliest
	opened   time.Time
	// wasBehind is what machineBehind reported at the last Tick.
	wasBehind atomic.Bool
	lastWrite atomic.Int64 // see LastWrite

	dir        atomic.Pointer[string]
	lastRename atomic.Pointer[rename]
	cfg        atomic.Pointer[Config]
	list       atomic.Pointer[segments]
	epochsNow  atomic.Pointer[epochList]
	failure    atomic.Pointer[offlineError] // nil while the log is online
	syncFailed atomic.Bool                  // see failSync
	closed     atomic.Bool
	// recovered is set when Open has finished, and openedFile when keepFileLimit may have a file to close.
	recovered, openedFile atomic.Bool
	warnedFutureTimestamp atomic.Bool

	end   atomicPosition // log end offset; stored under mu
	high  atomicPosition // high watermark; stored under flush.Mutex
	start atomic.Int64
	// tierMark is set while start may lie below the first segment. Stored under files.
	tierMark atomic.Pointer[tierMark]
	// durableEnd and limited publish flush.durable and whether flush.limit is set.
	durableEnd atomic.Int64
	limited    atomic.Bool
	// heldAt and replicatedEnd are for a mirror; see HeldAt and ReplicatedEnd. They change with flush locked.
	heldAt, replicatedEnd atomic.Int64
	highAtTick            int64 // guarded by mu
	// truncations counts the truncations, for readers and compaction, which take no lock. Stored under mu.
	truncations atomic.Int64
	// formerSkips is nil until a log with skipped offsets deletes a segment. Stored under files.
	formerSkips atomic.Pointer[formerSkips]
	// synced is the recovery point: all records below it are durable in the log's own files.
	synced atomic.Int64
	// cleanBelow is the first offset that has not been compacted. It is a hint until firstDirty has checked it.
	cleanBelow atomic.Int64
	// firstOpen is the oldest open transaction's first offset, math.MaxInt64 if none. Stored under mu.
	firstOpen atomic.Int64
	// producerCount and expiredBelow publish these values of producers to readers. Stored under mu.
	producerCount atomic.Int64
	expiredBelow  atomic.Int64

	// written counts the bytes appended since Open.
	written atomic.Int64
	// commitLog is nil without one.
	commitLog atomic.Pointer[commitOwner]
	disk      atomic.Pointer[diskturn.Disk]
	// bulk is set if the last append was a copy that no acknowledgement waits for. Stored under mu.
	bulk atomic.Bool

	// files is held while segment files are deleted, replaced or renamed.
	files    sync.Mutex
	discards discards
	// unswapped are the segments of a swap that has failed. Their names may still be those of the old files, so their
	// handles stay open until the log is closed. Guarded by files.
	unswapped segments
	unlisted  int // segments deleted since the last expireCopies

	// mu is held while list, end or producers change.
	mu        sync.Mutex
	producers *producer.State
	snapshots snapshotList
	changed   bool // the indexes and the snapshot on disk lag behind the log end
	// epochsAhead is set while the epochs differ from their checkpoint, which the next append writes.
	epochsAhead     bool
	role            role
	firstLeadership leadership

	// txnIndexCheckMu is held while a transaction index is compared with the log.
	txnIndexCheckMu sync.Mutex

	flush     flushState
	waiters   waiters
	damage    damageState
	purges    purges
	cleaning  cleaning
	otherExts []string // see FoundAtOpen; written only by Open
}

// offlineError is ErrOffline with its cause.
type offlineError struct{ err error }

func (e *offlineError) Error() string        { return ErrOffline.Error() + ": " + e.err.Error() }
func (e *offlineError) Unwrap() error        { return e.err }
func (e *offlineError) Is(target error) bool { return target == ErrOffline }

func newLog(o Options) *Log {
	l := &Log{fs: o.FS, handles: o.Handles, logger: o.Logger, now: o.Now, onOffline: o.Offline}
	l.role.epoch = math.MinInt32
	l.stopsAtBug = invariants.Enabled
	l.earliest, l.opened = o.Earliest, time.Now()
	if l.handles == nil {
		l.handles = NewHandleCache(o.FS, ownHandles)
	}
	if l.logger == nil {
		l.logger = slog.New(slog.DiscardHandler)
	}
	if l.now == nil {
		l.now = time.Now
	}
	if l.onOffline == nil {
		l.onOffline = func() {}
	}
	cfg := o.Config.withDefaults()
	l.cfg.Store(&cfg)
	l.dir.Store(&o.Dir)
	l.epochsNow.Store(&epochList{})
	l.firstOpen.Store(math.MaxInt64)
	l.damage.undecided.Store(math.MaxInt64)
	l.cleanBelow.Store(o.CleanBelow)
	l.producers = producer.New(cfg.ProducerExpiryMs)
	l.flush.limit = NoLimit
	l.flush.hold = noHold()
	l.heldAt.Store(NoLimit)
	l.flush.idle.L = &l.flush
	l.flush.source = newSource(l, o.Committer)
	l.disk.Store(o.Committer.disk())
	l.waiters.init()
	return l
}

// ownHandles is the number of idle handles that a log keeps if it has no shared HandleCache.
const ownHandles = 8

// StartOffset returns the log start offset. In a tiered log, the offsets from there to the first segment are only in
// the remote store, and Fetch fails for them.
func (l *Log) StartOffset() int64 { return l.start.Load() }

// EndOffset returns the log end offset, which the next record gets.
func (l *Log) EndOffset() int64 { return l.end.offset.Load() }

// HighWatermark returns the offset up to which consumers read.
func (l *Log) HighWatermark() int64 { return l.high.offset.Load() }

// LastStable returns the offset up to which read_committed consumers read. An open transaction that began below the log
// start offset keeps it at the log start.
func (l *Log) LastStable() int64 { return min(l.HighWatermark(), l.firstUnstable()) }

func (l *Log) firstUnstable() int64 { return max(l.firstUndecided(), l.StartOffset()) }

// firstUndecided returns the first offset of the oldest transaction whose outcome is not known, or math.MaxInt64.
func (l *Log) firstUndecided() int64 { return min(l.firstOpen.Load(), l.damage.undecided.Load()) }

// RecoveryPoint returns the offset below which the log's own files are durable, including the indexes of sealed
// segments. Records between it and DurableEnd are in the commit log.
func (l *Log) RecoveryPoint() int64 { return l.synced.Load() }

// Size returns the total size of the segments in bytes.
func (l *Log) Size() int64 { return l.list.Load().size() }

func (list segments) size() (sum int64) {
	for _, s := range list {
		sum += s.size.Load()
	}
	return sum
}

// Err returns the reason why the log is offline, or nil.
func (l *Log) Err() error {
	if f := l.failure.Load(); f != nil {
		return f
	}
	return nil
}

func (l *Log) writable() error {
	if l.closed.Load() {
		return ErrClosed
	}
	return l.Err()
}

// setOffline rejects all further writes. The first failure remains the reason.
func (l *Log) setOffline(err error) error {
	if l.failure.CompareAndSwap(nil, &offlineError{err}) {
		l.announceOffline(err)
	}
	return l.Err()
}

func (l *Log) announceOffline(err error) {
	l.logger.Error("log is offline after a storage failure", "dir", l.Dir(), "error", err)
	l.detach()
	l.waiters.wakeAll()
	l.onOffline()
}

// failSync takes the log offline after a failed sync. The kernel may drop the pages that it could not write, so the
// bytes above the recovery point are no longer read, although the commit log may have made them durable.
func (l *Log) failSync(err error) error {
	isFirst := l.failure.CompareAndSwap(nil, &offlineError{err})
	l.syncFailed.Store(true) // after the failure, which readers return, and before any of them is woken
	if isFirst {
		l.announceOffline(err)
	}
	return l.Err()
}

func (l *Log) offlineIf(err error) error {
	if err == nil {
		return nil
	}
	return l.setOffline(err)
}

// SetConfig changes the configuration from the next append on.
func (l *Log) SetConfig(c Config) {
	c = c.withDefaults()
	l.mu.Lock()
	raised := false
	if before := l.cfg.Swap(&c); before.Mirror != c.Mirror {
		l.flush.Lock()
		raised = l.resetHold()
		l.flush.Unlock()
	}
	l.producers.SetExpiry(c.ProducerExpiryMs)
	l.mu.Unlock()
	if raised {
		l.highRaised()
	}
	if c.FlushMessages > 1 {
		l.raiseDurableToEnd()
	}
	if l.EndOffset()-l.synced.Load() >= c.FlushMessages {
		l.markDirty() // there may be no further append to trigger the sync
	}
}
