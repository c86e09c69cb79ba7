package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sort"
	"syscall"

	"gregor/log/batch"
	"gregor/log/diskturn"
	"gregor/log/internal/uncached"
	"gregor/log/vfs"
)

// ErrSegmentChanged reports that a segment was deleted, replaced or patched during a check, which then proves nothing.
var ErrSegmentChanged = errors.New("the segment has changed")

var errFileMissing = errors.New("the file is missing")

const (
	scrubReadBytes = 1 << 20
	// After so many damaged places in a segment, or unreadable blocks in a row, the rest of it counts as damaged.
	maxDamages   = 100
	maxBadBlocks = 256
)

// Damage is a damaged part of a segment. It is bounded by intact batches or by the ends of the segment.
type Damage struct {
	CorruptError
	Segment SegmentID
	End     int64 // the position after the damaged bytes, which begin at Pos
	// The records that were there have offsets of at least First, and below Next.
	First, Next int64
	// BadHeader says that a scan cannot follow the batch headers through the damage. Fetch skips it after Scrub, but
	// operations that need the whole segment may fail: AbortedIn, a search by timestamp, and retention.
	BadHeader bool
	// Salvageable says that PlanSalvage finds the damage too. It does not compare batches with the leader epochs or the
	// index, and stops at an unreadable sector.
	Salvageable bool
}

// Scrubbed is what Scrub has found.
type Scrubbed struct {
	Damage []Damage
	// Reindexed says what was wrong with the indexes, if they had to be rebuilt.
	Reindexed error
}

// ScrubOptions control how Scrub reads.
type ScrubOptions struct {
	// Cached checks what consumers and followers are sent, up to the log end. Otherwise the disk is read, up to the
	// high watermark, and the page cache is left as it is.
	Cached bool
	// Pace, if set, is called after each read with its size. It may wait, and an error from it ends the check.
	Pace func(bytes int) error
}

// Scrub verifies the batches of a segment: their checksums, and the offsets, lengths, magic and leader epochs
// that those do not cover. It rebuilds the indexes of an intact, sealed segment if they are wrong. It holds no lock
// while it reads, and returns ErrSegmentChanged instead of anything that a concurrent change could explain.
// Unsynced bytes count as damaged only after a sync has succeeded. A log that goes offline returns ErrOffline.
func (l *Log) Scrub(id SegmentID, o ScrubOptions) (Scrubbed, error) {
	if o.Pace == nil {
		o.Pace = func(int) error { return nil }
	}
	c := &segmentCheck{segment: id.segment, next: id.segment.base, patches: id.segment.patches.Load()}
	defer c.close()
	err := c.open(o)
	if err == nil {
		buf := l.handles.chunks.get()
		c.scan.buf = buf.b
		if err = c.run(); err == nil {
			c.markBadHeaders()
		}
		l.handles.chunks.put(buf)
	}
	if n := len(c.found); err == nil && n > 0 && c.found[n-1].Next > l.RecoveryPoint() {
		// The kernel may drop pages that it could not write, and only a sync reports that.
		err = l.Flush()
	}
	l.mu.Lock() // waits for a truncation, which replaces the segments that it changes
	changed := !slices.Contains(*l.list.Load(), c.segment) || c.segment.patches.Load() != c.patches
	l.mu.Unlock()
	switch {
	case l.closed.Load():
		return Scrubbed{}, ErrClosed
	case l.Err() != nil: // a failed sync or truncation leaves other bytes than the log expects, until the next Open
		return Scrubbed{}, l.Err()
	case changed:
		return Scrubbed{}, ErrSegmentChanged
	case err != nil:
		return Scrubbed{}, err
	}
	c.publishSeekPoints()
	if len(c.found) > 0 {
		c.segment.distrust()
	}
	if len(c.found) == 0 && c.indexes.wrong != nil {
		return Scrubbed{Reindexed: c.indexes.wrong}, l.reindex(c.segment, c.indexes.wrong)
	}
	start := l.StartOffset()
	return Scrubbed{Damage: slices.DeleteFunc(c.found, func(d Damage) bool { return d.Next <= start })}, nil
}

// segmentCheck is the state of one call of Scrub.
type segmentCheck struct {
	segment *segment
	patches int32
	files   []vfs.File
	scan    scanner
	indexes indexCheck
	epochs  epochList
	limit   int64 // all offsets of the segment are lower
	high    int64 // the high watermark

	next   int64 // the lowest offset that the next batch can have
	found  []Damage
	points seekPoints
	// The two batches before the current one. A size of 0 means that there is none, or that it was damaged.
	last, beforeLast verifiedBatch
}

// verifiedBatch is a batch with a valid checksum.
type verifiedBatch struct {
	batch.Entry
	pos   int64
	floor int64 // the lowest offset that it could have had
}

func (b *verifiedBatch) followsGap() bool { return b.Size > 0 && b.BaseOffset > b.floor }

// open opens separate handles for the check. It holds Log.files, so that the file names match the listed segments.
func (c *segmentCheck) open(o ScrubOptions) error {
	s, l := c.segment, c.segment.log
	l.files.Lock()
	defer l.files.Unlock()
	l.mu.Lock()
	list := *l.list.Load()
	c.scan.end, c.limit, c.high, c.epochs = s.size.Load(), l.EndOffset(), l.HighWatermark(), l.epochs()
	l.mu.Unlock()
	i := slices.Index(list, s)
	if i < 0 {
		return ErrSegmentChanged
	}
	if err := l.writable(); err != nil || c.scan.end == 0 {
		return err
	}
	file, err := l.openRead(s.name(logExt))
	if i < len(list)-1 {
		c.limit = list[i+1].base
	}
	if errors.Is(err, fs.ErrNotExist) {
		c.addDamage(errFileMissing, 0, c.scan.end, s.base, c.limit)
		c.scan.pos = c.scan.end
		return nil
	} else if err != nil {
		return err
	}
	c.files = append(c.files, file)
	reader := uncached.NewReader(file, int(min(c.scan.end, scrubReadBytes)), o.Pace).InTurn(l.Disk(), diskturn.Scrub)
	if o.Cached {
		reader.UseCache()
		c.high = c.limit
	}
	c.scan.file, c.scan.verify = reader, true
	if i < len(list)-1 && c.limit <= c.high { // else the check ends before the indexes do
		return c.openIndexes(o)
	}
	return nil
}

func (c *segmentCheck) close() { closeAll(c.files) }

// run reads up to the high watermark. After a gap it reads one more batch, which shows whether the offset is wrong.
func (c *segmentCheck) run() error {
	for c.next < c.high || c.last.followsGap() || c.limit <= c.high {
		var damage error
		var salvageable bool
		from, first, search := c.scan.pos, c.next, c.scan.pos+1
		switch err := c.scan.next(); {
		case err == io.EOF:
			c.checkEpoch(&verifiedBatch{})
			c.indexes.end()
			return nil
		case isDamage(err) || isUnreadable(err) || errors.Is(err, io.ErrUnexpectedEOF):
			damage, salvageable = err, isDamage(err)
		case err != nil:
			return err
		case c.scan.entry.BaseOffset >= c.next && c.scan.entry.LastOffset < c.limit:
			c.accept(verifiedBatch{c.scan.entry, from, first})
			continue
		default:
			e := &c.scan.entry
			damage = checkPlace(e, c.next, c.limit)
			search = c.scan.pos
			salvageable = !overlapsNext(e, c.next, c.limit) && !c.last.followsGap()
			if b := &c.last; b.followsGap() && e.BaseOffset < c.next && e.BaseOffset > b.floor {
				// Either batch may be the damaged one, unless the earlier one fills the gap exactly.
				if e.BaseOffset == b.floor+b.LastOffset-b.BaseOffset+1 {
					search = from
				}
				from, first = b.pos, b.floor
				damage = fmt.Errorf("%w: offset %d is followed by %d", batch.ErrCorrupt, b.LastOffset, e.BaseOffset)
			}
		}
		if err := c.skip(search, first); err != nil {
			return err
		}
		places := len(c.found)
		c.addDamage(damage, from, c.scan.pos, first, c.next)
		if len(c.found) > places {
			c.found[places].Salvageable = salvageable
		}
		c.last, c.beforeLast = verifiedBatch{}, verifiedBatch{}
	}
	return nil
}

// isUnreadable reports whether err is a bad sector or a checksum error of the file system, and so is damage of the
// file.
func isUnreadable(err error) bool {
	return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EBADMSG) || errors.Is(err, syscall.EILSEQ)
}

// accept compares a batch that fits between its neighbours with the leader epochs and the indexes.
func (c *segmentCheck) accept(b verifiedBatch) {
	c.checkEpoch(&b)
	c.checkIndexes(&b)
	c.addSeekPoint(&b)
	c.beforeLast, c.last, c.next = c.last, b, b.LastOffset+1
}

// checkEpoch reports the last batch as damaged if only it contradicts the leader epochs of the log. Those are only a
// hint, so they are ignored where a neighbouring batch contradicts them too.
func (c *segmentCheck) checkEpoch(following *verifiedBatch) {
	b := &c.last
	want, known := c.epochs.at(b.BaseOffset)
	if b.Size == 0 || b.Magic < 2 || !known || b.LeaderEpoch == want || c.segment.vouchedFor(b.pos) {
		return
	}
	witnesses := 0
	for _, neighbour := range []*verifiedBatch{&c.beforeLast, following} {
		if epoch, known := c.epochs.at(neighbour.BaseOffset); neighbour.Size > 0 && known {
			if neighbour.LeaderEpoch != epoch {
				return
			}
			witnesses++
		}
	}
	if witnesses > 0 {
		c.addDamage(fmt.Errorf("%w: leader epoch %d where %d is due", batch.ErrCorrupt, b.LeaderEpoch, want),
			b.pos, b.pos+int64(b.Size), b.floor, b.LastOffset+1)
	}
}

// at returns the leader epoch under which offset was written.
func (list epochList) at(offset int64) (epoch int32, known bool) {
	if len(list) == 0 || offset < list[0].Start {
		return 0, false
	}
	return list[list.first(offset)].Epoch, true
}

// addDamage records damage, and merges it with adjacent earlier damage.
func (c *segmentCheck) addDamage(err error, pos, end, first, next int64) {
	if n := len(c.found); n > 0 && (c.found[n-1].End >= pos || n == maxDamages) {
		c.found[n-1].End, c.found[n-1].Next = end, next
		c.found[n-1].Salvageable = false
		return
	}
	c.found = append(c.found, Damage{
		CorruptError: CorruptError{File: c.segment.path(logExt), Pos: pos, Err: err}, Segment: SegmentID{c.segment},
		End: end, First: first, Next: next,
	})
}

// skip moves to the first intact batch at or after pos whose offset is at least first, or to the end. It tries every
// byte, because the length in a damaged header cannot be trusted.
func (c *segmentCheck) skip(pos, first int64) error {
	scan := &c.scan
	for bad := 0; bad < maxBadBlocks && scan.end-pos >= batch.MinEntrySize; pos++ {
		head, err := scan.bytes(pos, batch.MagicPos+1)
		if isUnreadable(err) {
			bad, pos = bad+1, (pos+batch.MagicPos)|(uncached.Block-1)
			continue
		}
		if err == nil {
			offset, size, magic, _ := batch.ReadOverhead(head) // head is long enough
			if bad = 0; offset < first || offset >= c.limit || size <= 0 || magic < 0 || magic > 2 {
				continue
			}
			scan.pos = pos
			if err = scan.next(); err == nil && scan.entry.LastOffset < c.limit {
				scan.pos, c.next = pos, offset
				return nil
			}
		}
		if errors.Is(err, io.ErrUnexpectedEOF) {
			break
		}
		if err != nil && !isDamage(err) && !isUnreadable(err) {
			return err
		}
	}
	scan.pos, c.next = scan.end, c.limit
	return nil
}

// seekPointInterval is the distance in bytes between seek points where there is no damage.
const seekPointInterval = 64 << 10

// seekPoints are intact batches that Scrub has found in a damaged segment, including the first after each damage. Reads
// start from these, because no scan can pass a damaged header, not even the one that rebuilds the indexes.
type seekPoints []entryPosition

// floor returns the last point at or before offset, or the zero place. p may be nil.
func (p *seekPoints) floor(offset int64) entryPosition {
	if p == nil {
		return entryPosition{}
	}
	above := sort.Search(len(*p), func(i int) bool { return (*p)[i].offset > offset })
	if above == 0 {
		return entryPosition{}
	}
	return (*p)[above-1]
}

func (c *segmentCheck) addSeekPoint(b *verifiedBatch) {
	if c.last.Size == 0 || b.pos-c.points[len(c.points)-1].pos >= seekPointInterval {
		c.points = append(c.points, entryPosition{pos: b.pos, size: b.Size, offset: b.BaseOffset})
	}
}

// publishSeekPoints lets reads go around the damage that the check has found, if any.
func (c *segmentCheck) publishSeekPoints() {
	if len(c.found) == 0 {
		c.segment.seekPoints.Store(nil)
		return
	}
	points := slices.DeleteFunc(c.points, func(p entryPosition) bool { // a wrong offset shows only in the next batch
		return slices.ContainsFunc(c.found, func(d Damage) bool { return d.Pos <= p.pos && p.pos < d.End })
	})
	c.segment.seekPoints.Store(&points)
	c.segment.lastSearch.set(0, entryPosition{})
}

// markBadHeaders sets Damage.BadHeader.
func (c *segmentCheck) markBadHeaders() {
	if c.scan.file == nil {
		return
	}
	for i := range c.found {
		d := &c.found[i]
		scan := scanner{file: c.scan.file, pos: d.Pos, end: d.End, buf: make([]byte, batch.EntryHeaderSize)}
		for floor := d.First; scan.pos < d.End && !d.BadHeader; floor = scan.entry.LastOffset + 1 {
			d.BadHeader = scan.next() != nil || checkPlace(&scan.entry, floor, d.Next) != nil
		}
	}
}
