package reader

import (
	"context"
	"encoding/binary"
	"hash/crc32"
	"io"
	"math"
	"slices"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/layout"
	"gregor/log"
)

// pageEntries is how many entries of a transaction index are loaded together.
const pageEntries = 2048

// abortedPage describes a part of a transaction index, whose transactions all lie within [first, last].
type abortedPage struct {
	layout.Range
	first, last int64
	stable      int64 // the last stable offset after its last marker
	checksum    uint32
}

func parsePage(pos int64, data []byte) (abortedPage, []log.AbortedTxn, error) {
	page := abortedPage{
		Range: layout.Range{Position: pos, Size: int64(len(data))}, first: math.MaxInt64, checksum: crc32.ChecksumIEEE(data),
	}
	entries := make([]log.AbortedTxn, 0, len(data)/abortedEntryBytes)
	for b := range slices.Chunk(data, abortedEntryBytes) {
		if len(b) < abortedEntryBytes || binary.BigEndian.Uint16(b) != 0 {
			return page, nil, damaged("the transaction index has an entry of an unknown format after byte %d", pos)
		}
		field := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[2+8*i:])) }
		t := log.AbortedTxn{ProducerID: field(0), FirstOffset: field(1), LastOffset: field(2), LastStableOffset: field(3)}
		if t.ProducerID < 0 || t.FirstOffset > t.LastOffset || t.LastOffset < page.last || t.LastStableOffset > t.LastOffset+1 {
			return page, nil, damaged("the transaction index has the impossible entry %+v", t)
		}
		entries = append(entries, t)
		page.first, page.last, page.stable = min(page.first, t.FirstOffset), t.LastOffset, t.LastStableOffset
	}
	return page, entries, nil
}

// AbortedIn implements replica.RemoteReader. It goes on to later segments for as long as a transaction that began below
// to may be open.
func (r *Reader) AbortedIn(p *replica.Partition, from, to, local int64) (all []log.AbortedTxn, complete bool, _ error) {
	for next := from; next < local; {
		s, err := r.Segment(p, next)
		if err != nil {
			return nil, false, err
		}
		x, err := r.lockedIndexOf(named(p, s))
		if err != nil {
			return nil, false, err
		}
		// Segments of different leaders can overlap each other and the local log, so each counts only for its part.
		end := min(s.End, local)
		own, complete, err := r.abortedInSegment(x, next, end, to)
		if all = append(all, own...); complete || err != nil {
			return all, complete, err
		}
		if end == x.segment.End && min(end, x.firstOpen) >= to {
			return all, true, nil
		}
		if next, err = r.nextWithAborts(p, end, local, x.firstOpen > 0); err != nil {
			return nil, false, err
		}
	}
	return all, false, nil
}

// abortedInSegment lists the transactions that began below to and have their abort markers in [from, end).
func (r *Reader) abortedInSegment(x *index, from, end, to int64) (all []log.AbortedTxn, complete bool, err error) {
	for _, page := range x.pages {
		var entries []log.AbortedTxn
		if page.last >= from && page.first < to {
			if entries, err = r.pageOf(x, page); err != nil {
				return nil, false, err
			}
		}
		for _, t := range entries {
			if t.FirstOffset < to && from <= t.LastOffset && t.LastOffset < end {
				all = append(all, t)
			}
		}
		if page.last < end && page.stable >= to {
			return all, true, nil
		}
	}
	return all, false, nil
}

// nextWithAborts passes over segments without abort markers. If snapshots can be expected to end the search, it stops
// after a few, because a topic may have no such marker at all.
func (r *Reader) nextWithAborts(p *replica.Partition, next, local int64, snapshots bool) (int64, error) {
	const few = 64
	for passed := 0; next < local && (passed < few || !snapshots); passed++ {
		s, err := r.Segment(p, next)
		if err != nil || !s.NoAborts {
			return next, err
		}
		next = s.End
	}
	return next, nil
}

// pageOf returns the entries of a page, or has them loaded.
func (r *Reader) pageOf(x *index, page abortedPage) ([]log.AbortedTxn, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := key{x.segment.ID, abortedKind, page.Position}
	if entries, ok := r.aborted.Get(k); ok {
		return entries, nil
	}
	return nil, r.demand(&load{key: k, segment: x.segment, run: func(ctx context.Context) (func(), error) {
		body, err := r.config.Store.Get(ctx, x.segment.name.Indexes(), page.Position, page.Size)
		if err != nil {
			return nil, err
		}
		defer body.Close()
		data := make([]byte, page.Size)
		if _, err := io.ReadFull(body, data); err != nil {
			return nil, err
		}
		again, entries, err := parsePage(page.Position, data)
		if err != nil || again != page {
			return nil, damaged("%s has changed after byte %d", x.segment.name.Indexes(), page.Position)
		}
		return func() { r.keepPage(x.segment, page, entries) }, nil
	}})
}

func (r *Reader) keepPage(s segment, page abortedPage, entries []log.AbortedTxn) {
	const overhead = 256
	r.aborted.Put(key{s.ID, abortedKind, page.Position}, entries, page.Size+overhead)
}
