package commitlog

import (
	"path/filepath"
	"time"

	"gregor/internal/invariants"
)

// The file starts small and grows under load, since most directories never need its full size.
const (
	minChunks  = 4
	growChunks = 16
	maxChunks  = 1 << 16
	noChunk    = -1
	// reservedChunks take only void entries, so that a truncation seldom has to wait for space.
	reservedChunks = 1

	// A pass costs one sync for each partition, so the space in use follows their number: each sync then has enough
	// to write, and a few partitions leave little to replay.
	baseChunks         = 128
	chunksPerPartition = 4
	// A replay needs about 120 bytes for each append in the file. So a pass also begins after a number of appends: one
	// for each memoryPerEntry bytes that the process may use, within these bounds.
	minPassEntries = 1 << 12
	maxPassEntries = 1 << 19
	memoryPerEntry = 2 << 10
	// A chunk that is filled by at most bulkFrames frames shows a heavy load.
	bulkFrames = 4

	// The file is created and grows only while it leaves minFree bytes on the disk, and freeFactor times its size.
	minFree    = 64 << 20
	freeFactor = 16
	// retryDelay is the pause after a file has failed or could not be created or grown.
	retryDelay = 10 * time.Second
)

// space is the state of the file. Only the keeper goroutine creates, grows, frees and removes it.
type space struct {
	header        // as both copies have it
	path   string // empty while there is no file
	// Each write in flight has a handle to itself, because a handle reports a failed writeback only once. handles are
	// all of them, and idle those that are not in use.
	handles, idle []syncedFile
	// littered says that an attempt to create the file may have left something.
	littered bool
	wanted   bool // an append was declined for lack of a file
	retryAt  time.Time
	growAt   time.Time // after a failure, the file does not grow before
	// retiring says that the file takes no more frames, and is removed when the segments are synced.
	retiring bool
	damaged  bool // it is renamed instead
	holed    bool // the write of a frame has failed, so the later ones do not count

	next       uint64   // sequence number
	newest     []uint64 // for each chunk, the sequence number of its last frame, or 0 if it is free
	fills      []chunkFill
	free       []int
	head       int // the chunk that is being filled
	headUsed   int
	headFrames int
	bulk       bool // see bulkFrames
	entries    int  // added since the last pass began

	// obstacle is why the last pass could not free everything.
	obstacle error
	passDue  bool
	drains   []chan struct{}
	hurry    bool
}

// resume goes on in the file of an earlier process, unless that is damaged or larger than the limit is now.
func (l *Log) resume(found *Contents) {
	l.path, l.newest, l.passDue = found.Path, found.newest, true
	l.fills = make([]chunkFill, len(l.newest))
	for chunk, newest := range l.newest {
		l.fills[chunk].written = found.written[chunk]
		if newest == 0 {
			l.free = append(l.free, chunk)
		} else {
			l.fills[chunk].live = chunkSize // it takes no more frames before it is freed
		}
	}
	l.damaged, l.missing = found.damaged, found.Missing
	switch {
	case l.missing == nil && filepath.Base(l.path) == DamagedName:
		l.opts.Logger.Warn("the loss in a damaged commit log is accepted; what can be read is replayed, and the file is "+
			"then renamed; gregor repair deletes it", "file", l.path, "readable partitions", len(found.Entries),
			"renamed", StaleName)
	case l.missing != nil:
		l.opts.Logger.Error("the commit log has lost writes; what is left of it is replayed and renamed, and each partition "+
			"reports the offsets that it may lack", "file", l.path, "reason", l.missing.cause, "renamed", StaleName)
	case l.damaged:
		l.opts.Logger.Warn("the commit log is damaged, but the segments have those records; check the disk, and delete "+
			"the renamed file", "file", l.path, "renamed", StaleName)
	}
	if l.retiring = l.damaged || l.maxChunks < max(minChunks, len(l.newest)); l.retiring {
		return
	}
	if err := l.reopen(found.unacknowledged); err != nil {
		l.fail(err)
	}
}

// accepting reports whether appends are taken. While a log keeps the file from being freed they are not, which leaves
// the remaining space to void entries. Nor are they when the next pass is long overdue. l.mu must be held.
func (l *Log) accepting() bool {
	return l.path != "" && !l.retiring && !l.closed && l.obstacle == nil && 2*l.entries < 3*l.passEntries &&
		(len(l.free) > reservedChunks || len(l.free) == reservedChunks && l.head != noChunk && l.headUsed < chunkSize)
}

// declined notes an append that was not taken. l.mu must be held.
func (l *Log) declined() {
	if l.maxChunks < minChunks {
		return
	}
	l.stats.Bypassed++
	if l.path == "" && !l.wanted && !time.Now().Before(l.retryAt) {
		l.wanted = true
		signal(l.wakeKeeper)
	}
}

// place finds room for the next frame. l.mu must be held.
func (l *Log) place(size int, mayUseReserve bool) (at int64, ok bool) {
	if l.path == "" || l.retiring || l.closed {
		return 0, false
	}
	if l.head == noChunk || l.headUsed+size > chunkSize {
		if l.crowded(1) {
			signal(l.wakeKeeper)
		}
		if len(l.free) == 0 || len(l.free) <= reservedChunks && !mayUseReserve {
			return 0, false
		}
		if l.free[0] == l.erasing {
			if len(l.free) == 1 {
				return 0, false
			}
			l.free[0], l.free[1] = l.free[1], l.free[0]
		}
		if invariants.Enabled {
			l.assertChunkFree(l.free[0])
		}
		l.bulk = l.head != noChunk && l.headFrames <= bulkFrames
		l.head, l.headUsed, l.headFrames, l.free = l.free[0], 0, 0, l.free[1:]
	}
	at = chunkStart(l.head) + int64(l.headUsed)
	l.headUsed += size
	l.headFrames++
	l.newest[l.head] = l.next
	l.fills[l.head] = chunkFill{live: l.headUsed, written: max(l.headUsed, l.fills[l.head].written)}
	return at, true
}

// wantedChunks is the size that suits the present number of partitions. l.mu must be held.
func (l *Log) wantedChunks() int {
	return min(baseChunks+chunksPerPartition*len(l.present), l.maxChunks)
}

// crowded reports whether the file has to grow or be freed after taking more chunks. l.mu must be held.
func (l *Log) crowded(more int) bool {
	used := len(l.newest) - len(l.free) + more
	return 2*used >= min(len(l.newest), l.wantedChunks()) || l.entries >= l.passEntries
}

// fail gives up the file. l.mu must be held.
func (l *Log) fail(err error) {
	if !l.retiring {
		l.opts.Logger.Warn("the commit log cannot be written, so partitions sync their own segments, which is slower; "+
			"check the disk and the file's owner", "file", l.path, "error", err)
	}
	l.retiring, l.passDue = true, true
	signal(l.wakeKeeper)
}

func (l *Log) runKeeper() {
	for {
		switch l.nextChore() {
		case choreCreate:
			l.create()
		case choreGrow:
			if !l.grow() {
				l.pass()
			}
		case chorePass:
			l.pass()
		default:
			select {
			case <-l.stop:
				return
			case <-l.wakeKeeper:
			}
		}
	}
}

type chore int

const (
	choreNone chore = iota
	choreCreate
	choreGrow
	chorePass
)

func (l *Log) nextChore() chore {
	l.mu.Lock()
	defer l.mu.Unlock()
	crowded := l.path != "" && !l.retiring && l.obstacle == nil && l.crowded(0) && !l.awaitsWriteBelowTail()
	switch {
	case l.closed:
		return choreNone
	case l.passDue || len(l.drains) > 0:
		return chorePass
	case l.path == "" && l.wanted:
		return choreCreate
	case crowded && len(l.newest) < l.wantedChunks() && l.entries < l.passEntries && !time.Now().Before(l.growAt):
		return choreGrow
	case crowded:
		return chorePass
	}
	return choreNone
}
