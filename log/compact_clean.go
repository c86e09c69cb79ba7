package log

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"

	"gregor/log/batch"
	"gregor/log/compact"
	"gregor/log/diskroom"
	"gregor/log/diskturn"
	"gregor/log/producer"
	"gregor/log/skipped"
)

// A clean is one round of compaction. It reads the dirty segments into an index with the newest offset of each key,
// which Kafka calls the offset map. It then filters all segments up to the end of that index, in groups, and swaps each
// group for one new segment, or for several if its batches have outgrown one. Reading and writing hold no lock. A swap
// holds Log.files, which appends and syncs do not need, and takes Log.mu only to change the list of segments.

// ErrCleanAgain reports that a truncation, deletion or move interrupted a clean. Nothing is lost, and the caller may
// retry at once.
var ErrCleanAgain = errors.New("log changed while it was cleaned")

// Cleanable describes the work that a clean would find.
type Cleanable struct {
	First      int64 // first dirty offset
	End        int64 // first offset that may not be cleaned yet: the base of a segment
	CleanBytes int64 // size of the segments below First
	DirtyBytes int64 // size of the segments from First to End
	// OldestMs is the lowest timestamp of the first batch of any sealed dirty segment, or math.MaxInt64 if there is
	// none. A batch that was dated in the future counts from its write. It is compared with max.compaction.lag.ms.
	OldestMs int64
}

// Ratio returns the dirty share of the cleanable bytes, from 0 to 1.
func (c Cleanable) Ratio() float64 {
	if c.DirtyBytes == 0 {
		return 0
	}
	return float64(c.DirtyBytes) / float64(c.DirtyBytes+c.CleanBytes)
}

// CleanBelow returns the offset below which the log is known to be compacted, for cleaner-offset-checkpoint.
func (l *Log) CleanBelow() int64 { return l.cleanBelow.Load() }

// Cleanable returns what can be cleaned. That excludes the active segment, segments that the last stable offset has not
// passed, and segments with records younger than minLagMs. It sets OldestMs only if oldest is true, because that costs
// one read for each dirty segment.
func (l *Log) Cleanable(minLagMs int64, oldest bool) (Cleanable, error) {
	for {
		if err := l.writable(); err != nil {
			return Cleanable{}, err
		}
		list := l.list.Load()
		c, err := l.cleanable(*list, minLagMs, oldest)
		if err == nil || !l.changedSince(list) {
			return c, err
		}
	}
}

func (l *Log) cleanable(list segments, minLagMs int64, oldest bool) (Cleanable, error) {
	c := Cleanable{First: l.firstDirty(list), OldestMs: math.MaxInt64}
	end, err := l.cleanEnd(list, c.First, minLagMs)
	if err != nil {
		return Cleanable{}, err
	}
	from := max(list.find(c.First), 0)
	for _, s := range list[:min(from, end)] {
		c.CleanBytes += s.size.Load()
	}
	for _, s := range list[from:max(end, from)] {
		c.DirtyBytes += s.size.Load()
	}
	c.End = max(list[end].base, c.First)
	if !oldest {
		return c, nil
	}
	for _, s := range list[from : len(list)-1] {
		at, err := s.firstBatchTimestamp()
		if err != nil {
			return Cleanable{}, err
		}
		if at > 0 {
			c.OldestMs = min(c.OldestMs, at, s.firstAppended.Load())
		}
	}
	return c, nil
}

// firstDirty returns the first dirty offset. If the checkpointed one is outside the durable, sealed segments, it
// returns the log start: cleaning twice only costs time, but skipping records could bring a deleted key back.
func (l *Log) firstDirty(list segments) int64 {
	first := l.cleanBelow.Load()
	if l.cleaning.purgeDue.Load() && len(list) > 1 {
		first = min(first, list[len(list)-2].base)
	}
	if start := max(l.StartOffset(), list[0].base); first < start || first > min(list.active().base, l.RecoveryPoint()) {
		return start
	}
	return first
}

// mustKeepSegments reports whether no segment may be replaced. A lost one could not be put back once its neighbours
// have changed.
func (l *Log) mustKeepSegments() bool {
	return l.damage.rebuild.Load() != nil || len(l.Losses()) > 0 || l.doubtedStart() != nil
}

// cleanEnd returns the index in list of the first segment that may not be cleaned.
func (l *Log) cleanEnd(list segments, first, minLagMs int64) (int, error) {
	if l.mustKeepSegments() {
		return 0, nil
	}
	end := max(min(list.find(l.LastStable()), len(list)-1), 0)
	if minLagMs <= 0 {
		return end, nil
	}
	youngest := l.earliestMs() - minLagMs
	for i := max(list.find(first), 0); i < end; i++ {
		at, err := list[i].lastTime()
		if err != nil {
			return 0, err
		}
		if at > l.now().UnixMilli() {
			// A producer's clock is ahead. No record was written after the next segment began.
			at = min(at, list[i+1].knownSince)
		}
		if at > youngest {
			return i, nil
		}
	}
	return end, nil
}

// lastTime returns the largest timestamp of a segment, or its modification time if it has no timestamps.
func (s *segment) lastTime() (int64, error) {
	if err := s.loadIndexes(); err != nil {
		return 0, err
	}
	if at := s.maxTime.Load(); at > noTime {
		return at, nil
	}
	return s.modified()
}

// modified returns the modification time of a segment's file, in milliseconds.
func (s *segment) modified() (int64, error) {
	info, err := s.log.fs.Stat(s.path(logExt))
	if err != nil {
		return 0, err
	}
	return info.ModTime().UnixMilli(), nil
}

// firstBatchTimestamp returns the timestamp of a segment's first batch, or noTime if it is empty.
func (s *segment) firstBatchTimestamp() (int64, error) {
	if s.size.Load() == 0 {
		return noTime, nil
	}
	file, err := s.log.handles.acquire(&s.data, s, logExt)
	if err != nil {
		return 0, err
	}
	defer s.log.handles.release(&s.data)
	var head [batch.EntryHeaderSize]byte
	scan := scanner{file: file, end: s.size.Load(), buf: head[:]}
	if err := scan.next(); err != nil {
		return 0, s.damaged(&scan, err)
	}
	return scan.entry.MaxTimestamp, nil
}

// CleanOptions control a clean.
type CleanOptions struct {
	// Bound limits the clean to lower offsets. It must not be above the checkpointed recovery point, because recovery
	// rejects gaps there if the topic is not compacted any more.
	Bound             int64
	MinLagMs          int64 // min.compaction.lag.ms
	DeleteRetentionMs int64 // delete.retention.ms
	Index             compact.Limits
	BufferBytes       int // log.cleaner.io.buffer.size, for reading and for writing
	// Pace, if set, is called with the number of bytes read or written. It may wait, to enforce
	// log.cleaner.io.max.bytes.per.second. An error from it ends the clean.
	Pace func(bytes int) error
}

// Cleaned is the result of a clean.
type Cleaned struct {
	Next int64 // first offset that is not clean, for the next clean
	Full bool  // the index was full: there is more that could be cleaned
	// Keys and IndexBytes are those of the index.
	Keys       int64
	IndexBytes int64
	// IndexedBytes is the number of bytes read to build the index. Filter does not count them.
	IndexedBytes             int64
	Filter                   compact.Stats
	SegmentsOld, SegmentsNew int
}

// Clean compacts the log up to the first segment that may not be cleaned, or until the index is full. Only one clean of
// a log may run at a time. After an error, each segment is unchanged or compacted, and the clean can be repeated. The
// errors are a *CorruptError, ErrCleanAgain, ErrNoSpace, ErrClosed, ErrOffline, and those of ctx and Pace.
func (l *Log) Clean(ctx context.Context, o CleanOptions) (Cleaned, error) {
	return l.cleanUpTo(ctx, o, math.MaxInt32) // positions in an index have 32 bits
}

// cleanUpTo is Clean with the size of the largest segment that it may write.
func (l *Log) cleanUpTo(ctx context.Context, o CleanOptions, largest int64) (Cleaned, error) {
	c := &cleaner{Log: l, ctx: ctx, options: o, largest: largest, buf: make([]byte, max(o.BufferBytes, chunkBytes))}
	c.truncationsBefore = l.truncations.Load()
	err := c.run()
	if errors.Is(err, errSegmentGone) || errors.Is(err, fs.ErrNotExist) || err != nil && c.truncated() {
		err = ErrCleanAgain
	}
	if l.closed.Load() && err != nil {
		err = ErrClosed
	}
	return c.done, err
}

// errSegmentGone reports a segment that was removed during the clean.
var errSegmentGone = errors.New("segment is not in the log any more")

// cleaner is the state of one call of Clean.
type cleaner struct {
	*Log
	ctx           context.Context
	options       CleanOptions
	largest       int64    // size of an output
	list          segments // those that may be cleaned
	skips         skipped.Ranges
	bound         int64 // base of the segment after them
	index         *compact.Index
	filter        *compact.Filter
	legacyHorizon int64 // segments modified later keep their tombstones of magic 0 and 1
	done          Cleaned
	progress      cleanProgress
	room          diskroom.Claim // of the outputs that are being written, or nil
	buf           []byte         // for reading
	big           []byte         // for entries larger than buf

	truncationsBefore int64
}

// truncated reports whether the log was truncated during the clean. The index may then name records that are gone, and
// older records with their keys must stay.
func (c *cleaner) truncated() bool { return c.truncations.Load() != c.truncationsBefore }

func (c *cleaner) run() error {
	c.cleaning.running.Lock()
	defer c.cleaning.running.Unlock()
	if err := c.writable(); err != nil {
		return err
	}
	list := *c.Log.list.Load()
	first := c.firstDirty(list)
	c.done.Next = first
	end, err := c.cleanEnd(list, first, c.options.MinLagMs)
	if err != nil {
		return err
	}
	for end > 0 && list[end].base > c.options.Bound {
		end--
	}
	c.list, c.bound = list[:end], list[end].base
	if first >= c.bound {
		return nil
	}
	c.beginProgress(first)
	if err := c.buildOffsetMap(first); err != nil {
		return err
	}
	if c.index.End() <= first {
		return fmt.Errorf("cleaning %s: no key fits into an index of %d bytes; raise log.cleaner.dedupe.buffer.size",
			c.Dir(), c.options.Index.Bytes)
	}
	if err := c.findSkips(); err != nil {
		return err
	}
	if err := c.makeFilter(first); err != nil {
		return err
	}
	last := c.list.find(c.index.End() - 1)
	var shortage error
	for _, group := range c.groupBySize(c.list[:last+1]) {
		passed, err := c.cleanGroup(group)
		if err != nil && !passed {
			return err
		}
		shortage = cmp.Or(shortage, err) // a later group may free the room that this one lacks
	}
	if shortage != nil {
		return shortage
	}
	c.done.Next = c.index.End()
	c.advance(first)
	return nil
}

// advance moves the first dirty offset forward, unless the log was truncated or is being rebuilt.
func (c *cleaner) advance(first int64) {
	c.flush.Lock()
	defer c.flush.Unlock()
	if c.truncated() || c.damage.rebuild.Load() != nil {
		return
	}
	if list := *c.Log.list.Load(); c.firstDirty(list) == first && c.done.Next <= min(list.active().base, c.synced.Load()) {
		c.cleanBelow.Store(c.done.Next)
	}
	c.cleaning.purgeDue.Store(false)
}

// buildOffsetMap reads the dirty segments into c.index, until that is full.
func (c *cleaner) buildOffsetMap(first int64) error {
	aborted, err := c.abortedFrom(first)
	if err != nil {
		return err
	}
	c.index = compact.NewIndex(c.options.Index, first, c.bound, aborted)
	defer func() {
		c.done.Keys, c.done.IndexBytes = int64(c.index.Len()), c.index.Bytes()
	}()
	from := max(c.list.find(first), 0)
	for i, s := range c.list[from:] {
		room := true
		err := c.entries(s, first, func(b []byte) (bool, error) {
			c.done.IndexedBytes += int64(len(b))
			var err error
			room, err = c.index.Add(b)
			return room, err
		})
		if err != nil {
			return err
		}
		if !room {
			c.done.Full = true
			return nil
		}
		c.index.Reached(c.nextBase(from + i))
	}
	return nil
}

// nextBase returns the base offset of the segment that follows c.list[i].
func (c *cleaner) nextBase(i int) int64 {
	if i+1 < len(c.list) {
		return c.list[i+1].base
	}
	return c.bound
}

// findSkips sets c.skips. It fails rather than overlook a range, whose empty batches the clean would remove for good.
func (c *cleaner) findSkips() error {
	skips, unread := c.readSkips()
	if len(unread) > 0 && unread[0].base < c.index.End() {
		return unread[0].err
	}
	c.skips = skips
	return nil
}

// makeFilter prepares the second pass.
func (c *cleaner) makeFilter(first int64) error {
	aborted, err := c.abortedFrom(c.list[0].base)
	if err != nil {
		return err
	}
	now := c.now().UnixMilli()
	earliest := min(c.earliestMs(), now)
	rules := compact.Rules{Now: now, UncertaintyMs: now - earliest, DeleteRetentionMs: c.options.DeleteRetentionMs,
		RoundEnd: c.bound, Producers: c.lastBatches(), Skips: c.skips}
	c.filter = compact.NewFilter(c.index, rules, aborted)
	c.legacyHorizon = math.MinInt64
	if i := c.list.find(first - 1); i >= 0 {
		written, err := c.list[i].modified()
		if err != nil {
			return err
		}
		if c.earliest != nil { // in a cluster, the file may have been written under a clock that was ahead
			written = min(written, earliest)
		}
		c.legacyHorizon = written - c.options.DeleteRetentionMs
	}
	return nil
}

// abortedFrom returns the aborted transactions that overlap [offset, c.bound), sorted by their first offsets.
func (c *cleaner) abortedFrom(offset int64) ([]compact.Aborted, error) {
	found, err := c.AbortedIn(offset, c.bound)
	if err != nil {
		return nil, err
	}
	list := make([]compact.Aborted, len(found))
	for i, a := range found {
		list[i] = compact.Aborted(a)
	}
	slices.SortFunc(list, func(a, b compact.Aborted) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return list, nil
}

// lastBatches returns the last batch of each known producer. Batches that are appended later lie above the clean's
// bound.
func (l *Log) lastBatches() map[int64]compact.LastBatch {
	l.mu.Lock()
	entries := slices.AppendSeq(make([]producer.Entry, 0, l.producers.Len()), l.producers.All)
	batches := l.producers.Batches()
	l.mu.Unlock()
	last := make(map[int64]compact.LastBatch, len(entries))
	for _, e := range entries {
		last[e.ProducerID] = compact.LastBatch{LastOffset: e.LastOffset, Epoch: e.Epoch}
	}
	for _, e := range batches {
		b := last[e.ProducerID]
		b.Reach = max(b.Reach, b.LastOffset-e.LastOffset)
		last[e.ProducerID] = b
	}
	return last
}

// groupBySize divides segments into groups that each fit into one segment, with its indexes, and on the disk.
// Skipped offsets go on beginning a segment.
func (c *cleaner) groupBySize(list segments) []segments {
	cfg := c.cfg.Load()
	largest := min(cfg.SegmentBytes, c.Room().Available(diskroom.Replacement))
	var all []segments
	for at := 0; at < len(list); {
		n, size := 1, list[at].size.Load()
		offsets, times := list[at].offsets.entries()*offsetEntrySize, list[at].times.entries()*timeEntrySize
		for ; at+n < len(list); n++ {
			s := list[at+n]
			size += s.size.Load()
			offsets += s.offsets.entries() * offsetEntrySize
			times += s.times.entries() * timeEntrySize
			// The time index needs room for the entry that sealing adds.
			full := size > largest || offsets > cfg.SegmentIndexBytes || times > cfg.SegmentIndexBytes-timeEntrySize
			next := c.nextBase(at + n)
			begins := func(skip skipped.Range) bool { return s.base <= skip.From && skip.From < next }
			if full || !list[at].fits(next-1) || slices.ContainsFunc(c.skips, begins) {
				break
			}
		}
		all = append(all, slices.Clip(list[at:at+n]))
		at += n
	}
	return all
}

// entries calls visit with each entry of s, from the one that holds offset from, until visit returns false. The bytes
// are valid during the call. Checksums are verified, because damaged records must be neither trusted nor removed.
func (c *cleaner) entries(s *segment, from int64, visit func(b []byte) (bool, error)) error {
	file, err := c.handles.acquire(&s.data, s, logExt)
	if errors.Is(err, fs.ErrNotExist) {
		return errSegmentGone
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", s.path(logExt), err)
	}
	defer c.handles.release(&s.data)
	file = c.Disk().File(diskturn.Compaction, file)
	scan := scanner{file: file, end: s.size.Load(), buf: c.buf, verify: true}
	if from > s.base {
		at, err := s.searchForOffset(file, from, scan.end)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		scan.pos = at.pos
	}
	list := *c.Log.list.Load()
	i := list.find(s.base)
	if i < 0 {
		return errSegmentGone
	}
	for floor := s.base; ; floor = scan.entry.LastOffset + 1 {
		err := scan.next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return s.damaged(&scan, err)
		}
		if err := checkPlace(&scan.entry, floor, list.limit(i)); err != nil { // Fetch trusts the output
			return s.corrupt(scan.at, err)
		}
		more, err := c.visit(&scan, file, visit)
		if err != nil {
			return s.decodeError(&scan, err)
		}
		if !more {
			return nil
		}
	}
}

// decodeError turns a failure to decode a batch into a *CorruptError, and returns other errors unchanged.
func (s *segment) decodeError(scan *scanner, err error) error {
	if !errors.Is(err, batch.ErrInvalid) && !errors.Is(err, batch.ErrCorrupt) &&
		!errors.Is(err, batch.ErrTooLarge) && !errors.Is(err, batch.ErrCodec) {
		return err
	}
	return &CorruptError{File: s.path(logExt), Pos: scan.at, Err: err}
}

// visit reads the scanner's current entry, and passes it to visit.
func (c *cleaner) visit(scan *scanner, file io.ReaderAt, visit func(b []byte) (bool, error)) (bool, error) {
	size := scan.entry.Size
	b := c.big
	if size <= len(scan.buf) {
		var err error
		if b, err = scan.bytes(scan.at, size); err != nil {
			return false, err
		}
	} else {
		// The checksum has been verified, so the size is safe to allocate.
		if cap(b) < size {
			b = make([]byte, size)
			c.big = b
		}
		b = b[:size]
		if _, err := file.ReadAt(b, scan.at); err != nil {
			return false, &readError{noEOF(err)}
		}
	}
	c.noteRead(size)
	if err := c.pace(size); err != nil {
		return false, err
	}
	return visit(b)
}

// pace throttles the clean after it has read or written some bytes, and fails if the clean must stop.
func (c *cleaner) pace(bytes int) error {
	if err := c.writable(); err != nil {
		return err
	}
	if err := c.ctx.Err(); err != nil {
		return err
	}
	if c.options.Pace == nil {
		return nil
	}
	return c.options.Pace(bytes)
}
