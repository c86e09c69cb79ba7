package reader

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"slices"

	"gregor/broker/internal/tiered/layout"
	"gregor/log"
	"gregor/log/producer"
)

// The sizes of entries in Kafka's index files.
const (
	offsetEntryBytes  = 8
	timeEntryBytes    = 12
	abortedEntryBytes = 34
)

// maxSnapshotBytes is the largest producer snapshot that is read. It only saves looking at later segments.
const maxSnapshotBytes = 1 << 20

// indexOf returns the index of a segment, or has it loaded. Reader.mu must be held.
func (r *Reader) indexOf(s segment) (*index, error) {
	if x, ok := r.indexes.Get(key{id: s.ID, kind: indexKind}); ok {
		return x, nil
	}
	return nil, r.demand(r.indexLoad(s))
}

func (r *Reader) lockedIndexOf(s segment) (*index, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.indexOf(s)
}

func (r *Reader) indexLoad(s segment) *load {
	k := key{id: s.ID, kind: indexKind}
	return &load{key: k, segment: s, run: func(ctx context.Context) (func(), error) {
		m, err := layout.ReadManifest(ctx, r.config.Store, s.name)
		if err != nil {
			return nil, fmt.Errorf("the manifest of %s: %w", s.name, err)
		}
		if m.Size != s.Size || m.Segment.EndOffset < s.End-1 {
			return nil, damaged("%s describes %d bytes up to offset %d, but %d bytes up to offset %d were copied",
				s.name.Manifest(), m.Size, m.Segment.EndOffset, s.Size, s.End-1)
		}
		s.End = m.Segment.EndOffset + 1 // a replica may share only the first part of a segment
		p := indexParser{index: &index{segment: s, manifest: m, chunkBytes: r.space.chunkBytes()}}
		body, err := m.OpenIndexes(ctx, r.config.Store)
		if err == nil {
			defer body.Close()
			err = p.parse(body)
		}
		if err != nil {
			return nil, fmt.Errorf("the indexes of %s: %w", s.name, err)
		}
		return func() {
			r.indexes.Put(k, p.index, p.memory())
			if len(p.pages) > 0 {
				r.keepPage(s, p.pages[0], p.firstPage)
			}
		}, nil
	}}
}

// indexParser thins out the indexes of a segment while they arrive, so its memory does not depend on their size.
type indexParser struct {
	*index
	firstPage []log.AbortedTxn
}

func (p *indexParser) parse(body io.Reader) error {
	type part struct {
		layout.Range
		step int64
		add  func(pos int64, data []byte) error
	}
	ranges := p.manifest.Indexes
	parts := []part{
		{ranges.Offset, 4096 * offsetEntryBytes, p.addOffsets},
		{ranges.Timestamp, 4096 * timeEntryBytes, p.addTimes},
	}
	if ranges.ProducerSnapshot.Size <= maxSnapshotBytes {
		parts = append(parts, part{ranges.ProducerSnapshot, maxSnapshotBytes, p.addSnapshot})
	}
	if ranges.Transaction != nil {
		parts = append(parts, part{*ranges.Transaction, pageEntries * abortedEntryBytes, p.addAborted})
	}
	parts = slices.DeleteFunc(parts, func(a part) bool { return a.Size == 0 })
	slices.SortFunc(parts, func(a, b part) int { return cmp.Compare(a.Position, b.Position) })

	p.borders = []border{{offset: p.segment.Start, exact: true}}
	var pos int64
	var data []byte
	for _, part := range parts {
		if part.Position < pos {
			return damaged("two of them overlap at byte %d", part.Position)
		}
		if _, err := io.CopyN(io.Discard, body, part.Position-pos); err != nil {
			return err
		}
		for pos = part.Position; pos < part.Position+part.Size; pos += int64(len(data)) {
			size := int(min(part.step, part.Position+part.Size-pos))
			data = slices.Grow(data[:0], size)[:size]
			if _, err := io.ReadFull(body, data); err != nil {
				return err
			}
			if err := part.add(pos, data); err != nil {
				return err
			}
		}
	}
	p.borders = append(p.borders, border{offset: math.MaxInt64, pos: p.segment.Size, exact: true})
	_, err := io.Copy(io.Discard, body) // the checksum is compared at the end
	return err
}

func (p *indexParser) offsetAt(relative []byte) int64 {
	return p.segment.Start + int64(binary.BigEndian.Uint32(relative))
}

func (p *indexParser) addOffsets(_ int64, data []byte) error {
	for ; len(data) >= offsetEntryBytes; data = data[offsetEntryBytes:] {
		b := border{offset: p.offsetAt(data), pos: int64(binary.BigEndian.Uint32(data[4:]))}
		last := p.borders[len(p.borders)-1]
		if b.pos >= last.pos+p.chunkBytes && b.pos < p.segment.Size && last.offset < b.offset && b.offset < p.segment.End {
			p.borders = append(p.borders, b)
		}
	}
	return nil
}

// addTimes keeps the first and the last entry of each chunk.
func (p *indexParser) addTimes(_ int64, data []byte) error {
	for ; len(data) >= timeEntryBytes; data = data[timeEntryBytes:] {
		e := timeEntry{int64(binary.BigEndian.Uint64(data)), p.offsetAt(data[8:])}
		switch n := len(p.times); {
		case e.offset >= p.segment.End, n > 0 && (e.timestamp <= p.times[n-1].timestamp || e.offset < p.times[n-1].offset):
		case n > 1 && p.times[n-2].offset >= p.borders[p.find(e.offset)].offset:
			p.times[n-1] = e
		default:
			p.times = append(p.times, e)
		}
	}
	return nil
}

func (p *indexParser) addSnapshot(_ int64, data []byte) error {
	if entries, err := producer.DecodeSnapshot(data); err == nil {
		p.firstOpen = math.MaxInt64
		for _, e := range entries {
			if e.TxnFirstOffset >= 0 {
				p.firstOpen = min(p.firstOpen, e.TxnFirstOffset)
			}
		}
	}
	return nil
}

func (p *indexParser) addAborted(pos int64, data []byte) error {
	page, entries, err := parsePage(pos, data)
	if p.pages = append(p.pages, page); len(p.pages) == 1 {
		p.firstPage = entries
	}
	return err
}
