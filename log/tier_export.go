package log

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"gregor/log/batch"
	"gregor/log/diskturn"
	"gregor/log/internal/uncached"
)

const (
	// exportBuffer holds a batch of the default size limit. A larger one is read twice.
	exportBuffer = 1<<20 + 64<<10
	// exportTurnBytes is the size of a read that bypasses the page cache and takes turns. Each is awaited, so a smaller
	// one would leave a disk with a long latency idle for most of the time.
	exportTurnBytes = 8 << 20
	// exportIndexInterval does not follow index.interval.bytes, which could make the indexes as large as the segment.
	exportIndexInterval = 4096
	// exportCached is how many newer bytes a segment can have behind it and still be presumed in the page cache. Older
	// segments bypass the cache, so that a backlog does not evict what consumers read.
	exportCached = 256 << 20
)

// ErrNotClosed means that a segment is still active, or reaches above the last stable offset.
var ErrNotClosed = errors.New("the segment is not closed and stable")

// Extent is the part of a log that an Export reads.
type Extent struct {
	Start, Next int64
	Bytes       int64
}

// Exported has the files that go with the batches, in Kafka's formats. Offsets in the indexes are relative to Start.
type Exported struct {
	MaxTimestamp int64 // if the batches have none, the time at which they were written
	LastBatchCRC uint32

	OffsetIndex, TimeIndex, TxnIndex []byte
	// Snapshot and Epochs are as in a Seed at Next.
	Snapshot, Epochs []byte
}

// Export reads the batches of a closed segment for a copy. It returns no byte of a batch that it has not verified, and
// builds the indexes from the batches, since those on the disk are only hints.
type Export struct {
	segmentCheck
	extent Extent
	result Exported
	err    error

	cut    []byte // the first batch without its trimmed records, or nil if it has none
	unsent []byte // what Read has yet to return of the first batch, if that was read ahead

	// These are positions in the file. first is where the copy would begin if the cut batch were stored there.
	first, sent, indexed     int64 // first batch, next byte to return, last index entry
	maxTimeOffset, timeEntry int64 // offset of the largest timestamp; the last indexed timestamp
}

// Export syncs and opens the rest of a closed segment, beginning with the batch that holds from. That batch lacks
// the records below the log start, even if the segment still has them.
func (l *Log) Export(from int64) (*Export, error) {
	slice, err := l.Fetch(FetchRequest{Offset: from, MaxBytes: math.MaxInt, Limit: ToLastStable, MinOne: true})
	if err != nil {
		return nil, err
	}
	defer slice.Release()
	x := &Export{first: slice.Pos, sent: slice.Pos, indexed: slice.Pos, timeEntry: noTime}
	x.segment, x.next, x.result.MaxTimestamp = slice.seg, min(from, slice.Offset), noTime
	if err := x.openFile(); err != nil {
		return nil, fmt.Errorf("offset %d: %w", from, err)
	}
	if err := l.CheckComplete(from, x.limit); err != nil { // the copy would hide the missing offsets
		x.close()
		return nil, err
	}
	if x.limit > l.RecoveryPoint() { // after a power cut the same offsets could hold other records
		if err := l.Flush(); err != nil {
			x.close()
			return nil, err
		}
	}
	x.extent = Extent{Start: x.next, Next: x.limit}
	if start := min(from, l.StartOffset()); x.segment.base < start {
		if err := x.cutFirstBatch(start); err != nil {
			x.close()
			return nil, err
		}
	}
	x.extent.Bytes = x.scan.end - x.first
	return x, nil
}

// cutFirstBatch leaves out the records below start. The log erases them only a while after a trim, and a copy is never
// written again.
func (x *Export) cutFirstBatch(start int64) error {
	if err := x.nextBatch(); err != nil {
		return noEOF(err)
	}
	stored := make([]byte, x.last.Size)
	if _, err := io.ReadFull(x, stored); err != nil {
		return err
	}
	x.unsent = stored
	kept, cuts, _ := batch.CutBelow(stored, start) // a batch that cannot be decoded is copied as it is
	if !cuts || len(kept) == 0 {
		return nil
	}
	x.cut, x.unsent = kept, kept
	x.first += int64(len(stored) - len(kept))
	x.indexed = x.first
	x.result.MaxTimestamp = entryAt(kept, 0).MaxTimestamp
	return nil
}

// openFile opens a separate handle. Log.files ensures that the file name still belongs to the segment.
func (x *Export) openFile() error {
	if x.segment == nil {
		return ErrNotClosed
	}
	s, l := x.segment, x.segment.log
	l.files.Lock()
	defer l.files.Unlock()
	list := *l.list.Load()
	i := slices.Index(list, s)
	if i < 0 {
		return ErrSegmentChanged
	}
	if i == len(list)-1 || list[i+1].base > l.LastStable() {
		return ErrNotClosed
	}
	file, err := l.openRead(s.name(logExt))
	if err != nil {
		return err
	}
	x.files, x.limit, x.epochs, x.patches = append(x.files, file), list[i+1].base, l.epochs(), s.patches.Load()
	size := s.size.Load()
	x.scan = scanner{file: file, pos: x.first, end: size, verify: true, buf: make([]byte, min(size, exportBuffer))}
	newer := int64(0)
	for _, later := range list[i+1 : len(list)-1] {
		newer += later.size.Load()
	}
	directBytes := int64(scrubReadBytes)
	if l.Disk().Contended() {
		directBytes = exportTurnBytes
	}
	if l.Disk().Limits(diskturn.RemoteStore) {
		l.noteBacklog(diskturn.RemoteStore, x.next)
	}
	if newer > exportCached {
		x.scan.file = uncached.NewReader(file, int(min(size, directBytes)), func(int) error { return nil }).
			InTurn(l.Disk(), diskturn.RemoteStore)
	} else {
		x.scan.file = l.Disk().File(diskturn.RemoteStore, file)
	}
	return nil
}

// Extent returns the part of the log that x reads.
func (x *Export) Extent() Extent { return x.extent }

// Close releases the segment file.
func (x *Export) Close() error {
	x.close()
	return nil
}

// Read implements io.Reader.
func (x *Export) Read(p []byte) (n int, err error) {
	n = copy(p, x.unsent)
	x.unsent = x.unsent[n:]
	for n < len(p) && x.err == nil {
		if x.sent == x.scan.pos {
			x.err = x.nextBatch()
			continue
		}
		var b []byte
		b, x.err = x.scan.bytes(x.sent, min(int(x.scan.pos-x.sent), len(p)-n, len(x.scan.buf)))
		n += copy(p[n:], b)
		x.sent += int64(len(b))
	}
	return n, x.err
}

// nextBatch verifies a batch, including the offsets and the leader epoch, which its checksum does not cover.
func (x *Export) nextBatch() error {
	if err := x.scan.next(); err == io.EOF {
		return err
	} else if err != nil {
		return x.segment.damaged(&x.scan, err)
	}
	b := verifiedBatch{x.scan.entry, x.scan.at, x.next}
	if b.BaseOffset < max(x.next, x.segment.base) || b.LastOffset >= x.limit {
		return x.segment.corrupt(b.pos, fmt.Errorf("%w: offset %d cannot be here", batch.ErrCorrupt, b.BaseOffset))
	}
	x.checkEpoch(&b)
	x.beforeLast, x.last, x.next = x.last, b, b.LastOffset+1
	if x.scan.pos == x.scan.end {
		x.checkEpoch(&verifiedBatch{})
	}
	if len(x.found) > 0 {
		return x.segment.corrupt(x.found[0].Pos, x.found[0].Err)
	}
	if b.MaxTimestamp > x.result.MaxTimestamp {
		x.result.MaxTimestamp, x.maxTimeOffset = b.MaxTimestamp, b.LastOffset
	}
	if relative := b.LastOffset - x.extent.Start; b.pos-x.indexed > exportIndexInterval && relative <= math.MaxInt32 {
		x.result.OffsetIndex = binary.BigEndian.AppendUint64(x.result.OffsetIndex, uint64(relative<<32|(b.pos-x.first)))
		x.indexed = b.pos
		x.indexTime()
	}
	return nil
}

func (x *Export) indexTime() {
	if r, relative := &x.result, x.maxTimeOffset-x.extent.Start; r.MaxTimestamp > x.timeEntry && relative <= math.MaxInt32 {
		x.timeEntry = r.MaxTimestamp
		r.TimeIndex = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(r.TimeIndex, uint64(x.timeEntry)),
			uint32(relative))
	}
}

// Finish describes what was read, which must be everything. It fails if the segment has changed meanwhile.
func (x *Export) Finish() (Exported, error) {
	if x.sent < x.scan.end || len(x.unsent) > 0 {
		return Exported{}, io.ErrUnexpectedEOF
	}
	l, err := x.segment.log, ErrSegmentChanged
	if list := *l.list.Load(); slices.Contains(list, x.segment) {
		err = x.describe(list)
	}
	l.mu.Lock() // waits for a truncation, which replaces the segments that it changes
	defer l.mu.Unlock()
	if !slices.Contains(*l.list.Load(), x.segment) || x.segment.patches.Load() != x.patches {
		err = ErrSegmentChanged
	}
	return x.result, err
}

func (x *Export) describe(list segments) error {
	l, r := x.segment.log, &x.result
	x.indexTime()
	r.Epochs = x.epochs.truncateEnd(x.limit).encode()
	aborted, err := l.AbortedIn(x.extent.Start, x.limit)
	for _, a := range aborted {
		if a.LastOffset < x.limit { // as in Kafka, an entry belongs to the segment of its marker
			r.TxnIndex = appendAborted(r.TxnIndex, a)
		}
	}
	if err == nil {
		r.Snapshot, err = l.stateAt(list, x.limit)
	}
	if err == nil && r.MaxTimestamp < 0 {
		r.MaxTimestamp, err = x.segment.writtenMs()
	}
	if err == nil && x.next == x.limit {
		r.LastBatchCRC, err = x.lastCRC()
	}
	return err
}

func (x *Export) lastCRC() (uint32, error) {
	if int64(len(x.cut)) == x.extent.Bytes { // it is the only batch
		return storedCRC(bytes.NewReader(x.cut), 0)
	}
	return storedCRC(x.scan.file, x.last.pos)
}

// HasBatch reports whether the batch that holds a local offset may be the one that had a checksum when it was exported.
func (l *Log) HasBatch(offset int64, crc uint32) (bool, error) {
	slice, err := l.Fetch(FetchRequest{Offset: offset, MaxBytes: 1, Limit: ToLogEnd, MinOne: true})
	defer slice.Release()
	if err != nil || slice.Size == 0 {
		return false, err
	}
	stored, err := storedCRC(slice.File, slice.Pos)
	if err != nil || stored == crc {
		return err == nil, err
	}
	return l.MayBeCut(offset)
}

func storedCRC(file io.ReaderAt, pos int64) (uint32, error) {
	var head [batch.CRCPos + 4]byte
	if _, err := file.ReadAt(head[:], pos); err != nil {
		return 0, noEOF(err)
	}
	if head[batch.MagicPos] < 2 {
		return binary.BigEndian.Uint32(head[batch.OverheadSize:]), nil
	}
	return binary.BigEndian.Uint32(head[batch.CRCPos:]), nil
}
