package recordview

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"gregor/broker/internal/operate/inspect/recordmatch"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/wholelog"
	"gregor/broker/internal/storage/committed"
	"gregor/internal/protocol"
	"gregor/internal/schema/schemaclient"
	"gregor/log"
	"gregor/log/batch"
)

// loadTime is how long a step waits for tiered storage.
const loadTime = 1500 * time.Millisecond

// smallLogBytes is the size up to which a key index has only a few chunks.
const smallLogBytes = 1 << 20

// scan is a step in progress. It reads one partition at a time, so that it needs one buffer for any number of them, and
// leaves a partition as soon as its records cannot be among those that are selected.
type scan struct {
	stepRequest
	ctx       context.Context
	loading   context.Context // ends the wait for tiered storage
	deadline  time.Time
	reader    *committed.Reader
	server    *server
	matcher   recordmatch.Matcher
	decoder   *decoder // may be nil
	notJSON   bool     // as a helper has found
	selected  selection
	scanned   int64 // bytes
	exhausted bool  // a batch was left unread for lack of time or bytes

	// For isLate.
	late    bool
	untimed int   // calls since it has looked at the clock
	timeAt  int64 // of scanned

	// The current partition.
	at        *progress
	found     []ranked
	foundSize int
	lastRank  int64        // of its last match
	matches   []match      // in the current batch
	record    batch.Record // for the matcher, which would move a local one to the heap
	turn      turn
}

// match is a record that has not been copied yet.
type match struct{ offset, timestamp int64 }

func (server *server) runStep(
	ctx context.Context, t *replica.Topic, in stepRequest, m recordmatch.Matcher, d *decoder,
) stepResult {
	if d != nil {
		m.Decode = d.valueAsJSON
	}
	reader := server.readers.Get().(*committed.Reader)
	defer server.readers.Put(reader)
	defer reader.Release()
	began := time.Now()
	loading, cancel := context.WithTimeout(ctx, loadTime)
	defer cancel()
	s := scan{
		stepRequest: in, ctx: ctx, deadline: began.Add(stepTime), reader: reader, server: server,
		loading: loading, matcher: m, decoder: d, selected: newSelection(in),
	}
	out := stepResult{Partitions: make([]progress, len(in.Partitions))}
	switch {
	case in.Count:
		s.countPartitions(t, out.Partitions)
	case in.isSearch() && !in.Latest:
		out.Frontier, out.Unordered = s.mergePartitions(t, out.Partitions)
		// The room that a full page has left must not go to a smaller, but older match of another broker.
		if s.selected.full() {
			out.endAt(*s.selected.cutoff)
		}
	default:
		for i, from := range in.Partitions {
			if l, ok := s.openPartition(t, from, &out.Partitions[i]); ok {
				s.takeTurn(l, &out.Partitions[i], bestRank, wholeTurn())
			}
		}
	}
	s.selected.putBack(out.Partitions)
	out.Records, out.Bytes, out.Busy = s.selected.records, s.scanned, time.Since(began)
	out.Packed = in.PackedRecords > 0
	out.Exhausted, out.NotJSON = s.exhausted, s.notJSON || s.matcher.NotJSON()
	return out
}

// openPartition fills in at, with an error if it reports false.
func (s *scan) openPartition(t *replica.Topic, from position, at *progress) (l wholelog.Log, ok bool) {
	s.at = at
	at.Partition = from.Partition
	p, err := readable(t, from.Partition)
	if err == nil {
		l = wholelog.Searching(s.loading, p)
		err = s.open(l, from.Offset, s.oldestIn(p))
	}
	if err != nil {
		at.fail(err)
	}
	return l, err == nil
}

// oldestIn returns the timestamp from which a partition is searched. Newer only spares reading, and finding its offset
// costs more than asking the key index of a small log.
func (s *scan) oldestIn(p *replica.Partition) int64 {
	if s.Key != nil && p.Topic.Config().KeyIndex && p.Log.Size() <= smallLogBytes {
		return s.Since
	}
	return max(s.Since, s.Newer)
}

// takeTurn reads on in a partition, and adds what it finds to the selection.
func (s *scan) takeTurn(l wholelog.Log, at *progress, lastRank int64, limits turn) {
	s.at, s.found, s.foundSize, s.lastRank, s.turn = at, s.found[:0], 0, lastRank, limits
	if err := s.readPartition(l); err != nil {
		at.fail(err)
	}
	s.selected.add(s.found)
}

func (s *scan) readPartition(l wholelog.Log) error {
	if !s.Backward {
		return s.readForward(l)
	}
	if s.tooOld(l) {
		return nil
	}
	read := s.readSegments
	if s.isSearch() {
		read = s.search
	}
	segments := committed.Segments(l.Log, committed.Span{From: s.at.Readable.From, To: s.at.Next})
	if all, err := read(l, segments); !all || err != nil {
		return err
	}
	s.at.Next = min(s.at.Next, s.at.Readable.From)
	return nil
}

// tooOld reports whether a page is full of records that are newer than the partition's next batch. That spares a page
// of a thousand partitions from reading a batch of each.
func (s *scan) tooOld(l wholelog.Log) bool {
	if s.isSearch() || !s.selected.full() || s.at.Next <= s.at.Readable.From {
		return false
	}
	newest, ok := committed.BatchTime(l, s.at.Next-1)
	return ok && !s.selected.admits(s.selected.rank(newest, bestRank))
}

// open finds the bounds of the current partition and the position within them.
func (s *scan) open(l wholelog.Log, offset, since int64) (err error) {
	if s.At != nil {
		if offset, err = committed.Since(l, *s.At, s.Isolation); err != nil {
			return err
		}
	}
	high := l.HighWatermark() // first, so that records which arrive now do not count as held
	bounds := committed.Readable(l, s.Isolation)
	if since > 0 {
		from, err := committed.Since(l, since, s.Isolation)
		if err != nil {
			return err
		}
		bounds.From = min(max(bounds.From, from), bounds.To)
	}
	bounds.From = min(max(bounds.From, s.Floor), bounds.To)
	if offset > max(high, bounds.To) || s.Backward && offset > bounds.To {
		offset = bounds.To
	}
	offset = max(offset, bounds.From)
	s.at.Skips = l.Skips()
	s.at.Readable, s.at.Held = bounds, s.at.Skips.Count(bounds.To, high)
	s.at.First, s.at.Next, s.at.Opened = offset, offset, true
	return nil
}

// mayGoOn reports whether another batch may be read. The first always may, so that every step makes progress.
func (s *scan) mayGoOn() bool {
	s.exhausted = s.scanned > 0 && (s.scanned >= s.ScanBytes || s.isLate())
	// What is still ahead at the end of a step is read again, so the others get most of the step to catch up.
	mayRunAhead := len(s.found) < s.turn.least && s.scanned < s.ScanBytes/4
	overtaken := s.lastRank > s.turn.rival && !mayRunAhead
	s.turn.paused = s.exhausted || s.scanned >= s.turn.end || overtaken
	return !s.turn.paused
}

// isLate looks at the clock only now and then, because that costs a tenth as much as a batch of one record.
func (s *scan) isLate() bool {
	const everyCalls, everyBytes = 16, 16 << 10
	s.untimed++
	if !s.late && (s.untimed >= everyCalls || s.scanned >= s.timeAt) {
		s.untimed, s.timeAt = 0, s.scanned+everyBytes
		s.late = s.ctx.Err() != nil || time.Now().After(s.deadline)
	}
	return s.late
}

// nextBatch moves the reader on and counts what it has read.
func (s *scan) nextBatch() bool {
	before := s.reader.Bytes()
	more := s.reader.NextBatch()
	s.scanned += s.reader.Bytes() - before
	return more
}

// rank returns the rank of the partition's next record, and whether that can be selected.
func (s *scan) rank(timestamp int64) (int64, bool) {
	rank := s.selected.rank(timestamp, s.lastRank)
	return rank, !s.partitionFull() && s.selected.admits(rank)
}

// room returns how many more records of the partition can be selected at most.
func (s *scan) room() int {
	records, size := len(s.found), s.foundSize
	if s.selected.precedes(s.lastRank) {
		records, size = records+len(s.selected.records), size+s.selected.size
	}
	if records > 0 && size >= s.Bytes {
		return 0
	}
	return s.limit() - records
}

func (s *scan) partitionFull() bool { return s.room() <= 0 }

func (s *scan) copy(from *batch.Record) protocol.Record {
	r := copyRecord(s.at.Partition, from, s.reader.Outcome(), s.Cut)
	if s.Decode && s.decoder != nil {
		r.DecodedValue = s.decoder.copyDecoded(from, schemaclient.Value, s.Cut)
		r.DecodedKey = s.decoder.copyDecoded(from, schemaclient.Key, s.Cut)
	}
	return r
}

func (s *scan) keep(record protocol.Record, rank int64) {
	s.found = append(s.found, ranked{record, rank})
	s.foundSize += recordSize(&record)
	s.lastRank = rank
}

func (s *scan) readForward(l wholelog.Log) error {
	span := committed.Span{From: s.at.Next, To: s.at.Readable.To}
	if s.Until != nil {
		span.To = min(span.To, *s.Until)
	}
	s.reader.Forward(l, span, s.Isolation)
	var record batch.Record
	for !s.partitionFull() && s.reader.Rest().Len() > 0 && s.mayGoOn() {
		s.nextBatch()
		for s.reader.NextRecord(&record) {
			rank, ok := s.rank(record.Timestamp)
			if !ok {
				s.at.Next = record.Offset
				return nil
			}
			s.keep(s.copy(&record), rank)
			s.at.Next = record.Offset + 1
		}
		if err := s.reader.Err(); errors.Is(err, log.ErrOffsetOutOfRange) {
			return nil // retention was faster; the next step begins at the new start
		} else if err != nil {
			return err
		}
		s.at.Next = s.reader.Rest().From
	}
	return nil
}

// readSegments is readBackward for all segments.
func (s *scan) readSegments(l wholelog.Log, segments []committed.Segment) (more bool, err error) {
	for _, segment := range segments {
		if more, err := s.readBackward(l, segment); !more || err != nil {
			return false, err
		}
	}
	return true, nil
}

// readBackward reads one segment, and reports whether the next older one is to be read too.
func (s *scan) readBackward(l wholelog.Log, segment committed.Segment) (more bool, err error) {
	s.reader.Backward(l, segment, s.Isolation)
	s.reader.SkipOtherKeys(s.Key)
	for s.reader.Rest().Len() > 0 {
		if s.partitionFull() || !s.mayGoOn() {
			return false, nil
		}
		s.nextBatch()
		all := s.findMatches()
		if err := s.reader.Err(); err != nil {
			return false, err
		}
		if len(s.matches) > 0 && !(s.keepMatches() && all) {
			return false, nil
		}
		s.at.Next = s.reader.Rest().To
	}
	return true, nil
}

// findMatches notes the last matching records of the current batch, and reports whether these are all.
func (s *scan) findMatches() (all bool) {
	s.matches, all = s.matches[:0], true
	record := &s.record
	for s.reader.NextRecord(record) {
		if !s.wants(&s.matcher, record) {
			continue
		}
		if s.Count {
			s.at.Matches++
			continue
		}
		if len(s.matches) == 2*s.limit() {
			s.matches, all = slices.Delete(s.matches, 0, s.limit()), false
		}
		s.matches = append(s.matches, match{record.Offset, record.Timestamp})
	}
	return all
}

// wants reports whether a record is searched for. Each goroutine passes a matcher of its own.
func (s *scan) wants(m *recordmatch.Matcher, r *batch.Record) bool {
	hasKey := s.Key == nil || (r.Key != nil && bytes.Equal(r.Key, s.Key))
	inRange := (s.Since == 0 || r.Timestamp >= s.Since) && (s.Before == nil || r.Timestamp < *s.Before)
	return hasKey && inRange && m.Match(r)
}

// keepMatches keeps the matches that can be selected, the newest first, and reports whether the partition is to be
// read further. A batch can only be decoded from its start, so this takes a second pass, which copies only those.
func (s *scan) keepMatches() (more bool) {
	first := len(s.matches)
	for oldest := max(0, first-s.room()); first > oldest; first-- {
		if !s.selected.admits(s.selected.rank(s.matches[first-1].timestamp, s.lastRank)) {
			break
		}
	}
	before := len(s.found)
	s.copyMatches(s.matches[first:])
	copies := s.found[before:]
	first = len(s.matches) - len(copies)
	for i := range copies {
		r := &copies[i]
		r.Rank = s.selected.rank(r.Timestamp, s.lastRank)
		s.lastRank, s.at.Next = r.Rank, r.Offset
	}
	if s.Latest { // this partition has had its say, and the others need only be searched for something newer
		s.at.Next = s.at.Readable.From
		s.Newer = max(s.Newer, after(s.matches[len(s.matches)-1].timestamp))
		return false
	}
	if first > 0 {
		s.at.Next = s.matches[first-1].offset + 1
	}
	return first == 0
}

// copyMatches adds matches of the current batch to what is found, the newest first and without their ranks. It drops
// the oldest while the others overfill a page, because decoded records can be far larger than their batch.
func (s *scan) copyMatches(matches []match) {
	before := len(s.found)
	copies := grow(s.found, len(matches))[:before+len(matches)]
	newest, size := len(copies), 0 // it is filled from its end
	var record batch.Record
	for s.reader.Rewind(); len(matches) > 0 && s.reader.NextRecord(&record); {
		if record.Offset != matches[0].offset {
			continue
		}
		newest, matches = newest-1, matches[1:]
		copies[newest].Record = s.copy(&record)
		size += recordSize(&copies[newest].Record)
		for oldest := len(copies) - 1; oldest > newest && size-recordSize(&copies[oldest].Record) > s.Bytes; oldest-- {
			size -= recordSize(&copies[oldest].Record)
			copies[oldest], copies = ranked{}, copies[:oldest]
		}
	}
	s.found, s.foundSize = slices.Delete(copies, before, newest), s.foundSize+size
}

// after returns the next timestamp, unless there is none.
func after(timestamp int64) int64 { return max(timestamp, timestamp+1) }
