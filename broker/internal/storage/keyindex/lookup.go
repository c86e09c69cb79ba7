package keyindex

import (
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"iter"
	"slices"

	"gregor/broker/internal/storage/committed"
	"gregor/log"
)

// nearBytes is the distance in a segment below which reading on is cheaper than seeking to the next match.
const nearBytes = 64 << 10

// Candidate is a part of a segment that a search has to read.
type Candidate struct {
	committed.Segment
	// IndexBytes were read from the index since the previous candidate.
	IndexBytes int64
}

// Candidates returns the parts of a segment outside which no record has the key, the newest first. Without an index
// that is the whole. An empty part is returned after each chunk, so that the caller knows how far it has come and
// can stop there. x may be nil.
func (x *Indexer) Candidates(l *log.Log, within committed.Segment, key []byte) iter.Seq[Candidate] {
	return func(yield func(Candidate) bool) {
		rest := within.Span
		// offer yields what span has of rest, and leaves in rest only what lies below it.
		offer := func(span committed.Span, indexBytes int64) bool {
			span.To = min(max(span.To, rest.From), rest.To)
			span.From = min(max(span.From, rest.From), span.To)
			rest.To = span.From
			return yield(Candidate{committed.Segment{Span: span}, indexBytes})
		}
		index, list := x.indexOf(l.SegmentAt(rest.From))
		if index == nil || rest.From < index.id.Base() {
			offer(rest, 0)
			return
		}
		unindexed := max(list.next(index.id.Base()).From, rest.From)
		lacking := index.tail.Load().lacks(hashOf(key), unindexed)
		if !offer(committed.Span{From: lacking, To: rest.To}, 0) {
			return
		}
		if lacking > unindexed && !offer(committed.Span{From: unindexed, To: unindexed}, 0) {
			return
		}
		if len(list) == 0 {
			return
		}
		file, err := x.FS.OpenRead(index.path())
		if err != nil {
			if errors.Is(err, fs.ErrNotExist) {
				index.suspect(list[0])
			}
			offer(rest, 0)
			return
		}
		defer file.Close()
		for _, s := range slices.Backward(list) {
			if s.From >= rest.To || rest.Len() == 0 {
				continue
			}
			spans, read, err := s.lookup(file, hashOf(key))
			if err != nil {
				index.suspect(s)
				spans = []committed.Span{{From: s.From, To: s.To}}
			} else {
				x.lookups.Add(1)
			}
			for _, span := range slices.Backward(spans) {
				if span.From < rest.To && span.To > rest.From && !offer(span, 0) {
					return
				}
			}
			if !offer(committed.Span{From: s.From, To: s.From}, read) {
				return
			}
		}
	}
}

func (x *Indexer) indexOf(id log.SegmentID) (*segmentIndex, chunks) {
	if x == nil {
		return nil, nil
	}
	found, ok := x.segments.Load(id)
	if !ok {
		return nil, nil
	}
	index := found.(*segmentIndex)
	return index, index.chunks()
}

// suspect has the index built again, unless the chunk was unreadable only because it has just been replaced.
func (x *segmentIndex) suspect(s *chunk) {
	if slices.Contains(x.chunks(), s) {
		x.damaged.Store(true)
	}
}

// lookup returns the spans of the chunk that may have a key with the hash, the oldest first, and the bytes read.
func (s *chunk) lookup(file io.ReaderAt, hash uint32) (spans []committed.Span, read int64, err error) {
	if s.Opaque {
		return []committed.Span{{From: s.From, To: s.To}}, 0, nil
	}
	entries, err := s.readBucket(file, hash)
	if err != nil {
		return nil, 0, err
	}
	near := 1 + int64(float64(s.To-s.From)*min(1, nearBytes/float64(s.End-s.Pos))) // in offsets
	for entry := range slices.Chunk(entries, entrySize) {
		if binary.BigEndian.Uint32(entry) != hash {
			continue
		}
		offset, last := s.From+int64(binary.BigEndian.Uint32(entry[4:])), len(spans)-1
		switch {
		case offset < s.From || offset >= s.To || last >= 0 && offset < spans[last].To:
			return nil, 0, errDamaged
		case last >= 0 && offset-spans[last].To < near:
			spans[last].To = offset + 1
		default:
			spans = append(spans, committed.Span{From: offset, To: offset + 1})
		}
	}
	return spans, int64(slotSize + len(entries)), nil
}
