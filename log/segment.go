package log

import (
	"container/list"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"gregor/internal/invariants"
	"gregor/log/batch"
	"gregor/log/vfs"
)

// segment is one .log file with its indexes. The fields that readers use are atomic or immutable.
type segment struct {
	log  *Log
	base int64
	// suffix is appended to the file names. Only the output of compaction has one, and readers do not see that.
	suffix string

	data    sharedFile
	offsets segmentIndex
	times   segmentIndex
	aborted segmentIndex // transactions that a marker in this segment aborted
	// proven is the offset from which aborted is known to match the log's markers, or the constant unproven.
	proven atomic.Int64
	// txnCheckDue is set if a crash may have shortened the file of aborted; see CheckTxnIndexes.
	txnCheckDue atomic.Bool
	// firstOpen is the value of Log.firstOpen at the segment's base, or unknownOpen. Read it through openAtBase.
	firstOpen atomic.Int64
	// size is the end of the last whole entry. It is stored after the write, so every byte below it can be read.
	size    atomic.Int64
	maxTime atomic.Int64 // the largest timestamp or noTime; of a sealed segment, valid once loaded is set
	// knownSince is when this process created or found the segment, and firstAppended is no earlier than the write of
	// its first batch. Both are milliseconds of the broker's clock, which no producer can set.
	knownSince    int64
	firstAppended atomic.Int64
	// writebackSeen is the size that writeBehind last saw, and writebackTo is how far it has started writeback.
	writebackSeen, writebackTo atomic.Int64
	writebackPhase             int64
	// recovered is when the segment was read after an unclean stop, in milliseconds; 0 if it was not.
	recovered  int64
	lastSearch lastSearch
	// inherited is the position below which this process has neither written nor verified the batches. See readCheck.
	inherited int64
	// The batches from position trustedFrom on were written, and those in checked were checked, after trustedSince,
	// which counts milliseconds from Log.opened. See untrustedEnd.
	trustedFrom, trustedSince atomic.Int64
	checked                   checkedRanges

	// The indexes of a sealed segment that Open found are loaded on first use, by loadIndexes.
	loadMu    sync.Mutex
	loaded    atomic.Bool
	discarded bool // its files were deleted or replaced; guarded by loadMu
	// indexFault is why a scrub has removed the indexes, or nil. It is set before the segment is shared.
	indexFault error

	// shortened is set before a truncation cuts the file. Another segment then has its name.
	shortened atomic.Bool

	reported atomic.Bool             // see reportUnreadable
	patches  atomic.Int32            // counts the calls of Log.Patch that have written to the file
	vouched  atomic.Pointer[[]int64] // see vouchFor

	// deleteHorizon is when the first tombstone of a sealed segment expires. It is 0 until the segment has been read.
	deleteHorizon atomic.Int64

	beyondRepair atomic.Bool // see SegmentID.SetBeyondRepair

	seekPoints atomic.Pointer[seekPoints] // nil unless Scrub has found damage
	fillers    atomic.Pointer[fillers]    // see leadingFillers

	// appendable is set while the segment is the active one, whose writer may take over a reader's handle.
	appendable atomic.Bool
	queued     *list.Element // its element of writers.queue; guarded by writers.mu

	writer segmentWriter
}

// segmentWriter is the state that only appends need. Guarded by Log.mu.
type segmentWriter struct {
	pinned        bool    // the writer holds the handle: active and not evicted, or sealed and not synced yet
	written       bool    // since the last tryEvict
	created       int64   // broker clock, milliseconds
	jitter        float64 // the part of segment.jitter.ms that is subtracted from segment.ms
	firstTime     int64   // max timestamp of the first batch; noTime while there is none
	maxTimeOffset int64   // last offset of the batch that has maxTime
	indexedTime   int64   // timestamp of the last entry of the time index; noTime while it is empty
	sinceIndex    int     // bytes since the batch of the last index entry
	abortedInFile int     // entries of the transaction index that were written to its file
	// truncated forces a roll. Slices and socket buffers may still refer to the truncated bytes, and must not find
	// other records there.
	truncated bool
}

// Suffixes of a partition's files, as Kafka has them.
const (
	logExt      = ".log"
	indexExt    = ".index"
	timeExt     = ".timeindex"
	txnExt      = ".txnindex"
	snapshotExt = ".snapshot"
	epochFile   = "leader-epoch-checkpoint"
)

// noTime is the largest timestamp of a segment that has none. Kafka does not index negative timestamps either.
const noTime = -1

// fileName pads the offset to 20 digits, as Kafka does, so that names sort by offset.
func fileName(offset int64, ext string) string {
	digits := strconv.FormatInt(offset, 10)
	const zeros = "00000000000000000000"
	return zeros[:len(zeros)-len(digits)] + digits + ext
}

// parseFileName reverses fileName. ok is false for any other name.
func parseFileName(name string) (offset int64, ext string, ok bool) {
	digits, _, _ := strings.Cut(name, ".")
	if len(digits) != 20 {
		return 0, "", false
	}
	offset, err := strconv.ParseInt(digits, 10, 64)
	return offset, name[20:], err == nil && offset >= 0
}

func newSegment(l *Log, base int64) *segment {
	s := &segment{log: l, base: base, writebackPhase: writebackPhase(l.Dir())}
	s.offsets.init(s, indexExt, offsetEntrySize)
	s.times.init(s, timeExt, timeEntrySize)
	s.aborted.init(s, txnExt, txnEntrySize)
	s.proven.Store(unproven)
	s.firstOpen.Store(unknownOpen)
	s.maxTime.Store(noTime)
	s.knownSince = l.now().UnixMilli()
	s.firstAppended.Store(s.knownSince)
	s.writer = segmentWriter{created: s.knownSince, firstTime: noTime, indexedTime: noTime, maxTimeOffset: base}
	s.writer.jitter = rollJitter(l.Dir(), base)
	return s
}

func (s *segment) name(ext string) string { return fileName(s.base, ext) + s.suffix }
func (s *segment) path(ext string) string { return filepath.Join(s.log.Dir(), s.name(ext)) }

// reportUnreadable logs, once, why the segment cannot be read. Consumers get only an error code.
func (s *segment) reportUnreadable(err error) {
	if errors.Is(err, fs.ErrNotExist) {
		_ = s.corrupt(0, err) // another replica may have the records
	}
	if !s.reported.Swap(true) {
		s.log.logger.Error("segment cannot be read; stop the broker, then restore the file and its owner, "+
			"or delete it to give up its records", "file", s.path(logExt), "error", err)
	}
}

// open opens the shared handle of a file of s. That of the active segment is writable.
func (s *segment) open(ext string) (vfs.File, error) {
	l := s.log
	if ext == logExt && s.appendable.Load() && l.Err() == nil {
		f, err := l.openWith(l.fs.Open, s.name(ext))
		if !errors.Is(err, syscall.EROFS) && !errors.Is(err, fs.ErrPermission) {
			return f, err
		}
		_ = l.setOffline(err) // but its records can still be read
	}
	return l.openRead(s.name(ext))
}

// pin makes s the active segment, which is written and read through f.
func (s *segment) pin(f vfs.File) {
	s.data.adopt(f)
	s.appendable.Store(true)
	s.hold()
	s.loaded.Store(true)
}

// unpin releases the writer's reference to the handle.
func (s *segment) unpin() {
	if s.writer.pinned {
		s.writer.pinned = false
		s.log.handles.writers.remove(s)
		s.log.handles.setWriter(&s.data, false)
		s.log.handles.release(&s.data)
	}
}

// retire closes the handles of s. Readers that hold one can use it until they release it.
func (s *segment) retire() {
	for _, f := range []*sharedFile{&s.data, &s.offsets.file, &s.times.file, &s.aborted.file} {
		s.log.handles.drop(f)
	}
	s.unpin()
}

// remove deletes the files of s. The .log is last, because it decides whether the segment exists.
func (s *segment) remove() error {
	s.retire()
	for _, ext := range []string{indexExt, timeExt, txnExt, logExt} {
		if err := s.log.fs.Remove(s.path(ext)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// addToIndexes records the entry at pos. It is indexed if more than index.interval.bytes have been written since the
// last index entry. Log.mu must be held, unless the segment is not shared yet.
func (s *segment) addToIndexes(pos int64, e *batch.Entry) {
	w := &s.writer
	if pos == 0 {
		w.firstTime = e.MaxTimestamp
		s.firstAppended.Store(s.log.now().UnixMilli())
	}
	if e.MaxTimestamp > s.maxTime.Load() {
		s.maxTime.Store(e.MaxTimestamp)
		w.maxTimeOffset = e.LastOffset
	}
	if w.sinceIndex > s.log.cfg.Load().IndexIntervalBytes {
		var entry [offsetEntrySize]byte
		binary.BigEndian.PutUint32(entry[0:], uint32(e.LastOffset-s.base))
		binary.BigEndian.PutUint32(entry[4:], uint32(pos))
		s.offsets.add(entry[:])
		s.addTime()
		w.sinceIndex = 0
	}
	w.sinceIndex += e.Size
}

// addTime appends the largest timestamp so far to the time index, unless it is already there.
func (s *segment) addTime() {
	if s.maxTime.Load() <= s.writer.indexedTime {
		return
	}
	s.writer.indexedTime = s.maxTime.Load()
	var entry [timeEntrySize]byte
	binary.BigEndian.PutUint64(entry[0:], uint64(s.maxTime.Load()))
	binary.BigEndian.PutUint32(entry[8:], uint32(s.writer.maxTimeOffset-s.base))
	s.times.add(entry[:])
}

// seal writes the complete indexes, without a sync. The time index then ends with the segment's largest timestamp.
func (s *segment) seal() error {
	s.addTime()
	err := errors.Join(s.offsets.seal(), s.times.seal())
	if s.proven.Load() != unproven { // otherwise the file has not been read yet
		err = errors.Join(err, s.aborted.seal())
	}
	if err != nil {
		return fmt.Errorf("writing the indexes of %s: %w", s.path(logExt), err)
	}
	return nil
}

// indexes returns the extensions of the index files of s. Without an aborted transaction there is no .txnindex.
func (s *segment) indexes() []string {
	if s.aborted.entries() == 0 {
		return []string{indexExt, timeExt}
	}
	return []string{indexExt, timeExt, txnExt}
}

// indexRoom returns how many more entries both indexes can hold. The time index reserves one for seal.
func (s *segment) indexRoom(indexBytes int) int {
	return min(indexBytes/offsetEntrySize-s.offsets.entries(), indexBytes/timeEntrySize-1-s.times.entries())
}

// fits reports whether offset, relative to the base, fits the 32 bits of an index entry.
func (s *segment) fits(offset int64) bool { return offset-s.base <= math.MaxInt32 }

// segments lists a log's segments by base offset. It is never empty, and immutable once published.
type segments []*segment

// setSegments publishes list. Log.mu must be held.
func (l *Log) setSegments(list segments) {
	if invariants.Enabled {
		l.assertSegments(list)
	}
	l.list.Store(&list)
}

func (list segments) active() *segment { return list[len(list)-1] }

// find returns the index of the last segment whose base is at most offset, or -1.
func (list segments) find(offset int64) int {
	// Most reads are of the newest data.
	if n := len(list) - 1; list[n].base <= offset {
		return n
	}
	return sort.Search(len(list), func(i int) bool { return list[i].base > offset }) - 1
}

// limit returns an upper bound, exclusive, of the offsets in segment i.
func (list segments) limit(i int) int64 {
	if i == len(list)-1 {
		return math.MaxInt64
	}
	return list[i+1].base
}

// SegmentID is a comparable identity of a segment's contents while the log is open. Appends keep it. Compaction,
// truncation and a move between disks rewrite existing bytes, and so give the segment a new one.
type SegmentID struct{ segment *segment }

// Base returns the offset that names the segment.
func (id SegmentID) Base() int64 { return id.segment.base }

// Size returns the size of the segment in bytes.
func (id SegmentID) Size() int64 { return id.segment.size.Load() }

// SegmentIDs returns the segments, the oldest first. The last is the active one.
func (l *Log) SegmentIDs() []SegmentID {
	list := *l.list.Load()
	ids := make([]SegmentID, len(list))
	for i, s := range list {
		ids[i] = SegmentID{s}
	}
	return ids
}

// SegmentAt returns the last segment whose base is not above offset, or else the first.
func (l *Log) SegmentAt(offset int64) SegmentID {
	list := *l.list.Load()
	return SegmentID{list[max(list.find(offset), 0)]}
}
