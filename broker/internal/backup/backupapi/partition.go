package backupapi

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/backup/seed"
	"gregor/broker/internal/tiered/layout"
	"gregor/log/batch"
)

// partitionReader reads the committed batches of a plan.
type partitionReader struct {
	*task
	plan       *seed.Plan
	committing []int64        // the producers whose last transaction is committed without a marker
	aborted    map[int64]bool // by the first offset of the transaction

	// The state of a pass.
	next    int64
	open    map[int64]int64 // the first offset of each producer's transaction
	markers batch.Reader
}

func (p *partitionReader) findAborted(ctx context.Context) error {
	p.aborted = map[int64]bool{}
	err := p.read(ctx, func([]byte) error { return nil })
	for producer, first := range p.open {
		p.aborted[first] = !slices.Contains(p.committing, producer)
	}
	return err
}

// read passes each batch to visit once, unless it is a marker or known to be aborted.
func (p *partitionReader) read(ctx context.Context, visit func([]byte) error) error {
	p.next, p.open = p.plan.Start, map[int64]int64{}
	defer p.markers.Release()
	for i, m := range p.plan.Segments {
		end := m.Segment.EndOffset + 1
		if i+1 < len(p.plan.Segments) { // where two overlap, the later one counts
			end = p.plan.Segments[i+1].Segment.StartOffset
		}
		if err := p.readSegment(ctx, m, func(data []byte) error { return p.take(data, end, visit) }); err != nil {
			return fmt.Errorf("%s: %w", m.Segment.Log(), err)
		}
	}
	return extents.Download(ctx, p.store, []extents.Target{{
		Extents: p.plan.Extents(p.plan.LocalStart()),
		Write:   func(batches []byte) error { return p.take(batches, p.plan.End, visit) },
	}}, nil)
}

func (p *partitionReader) readSegment(ctx context.Context, m *layout.Manifest, visit func([]byte) error) error {
	body, err := m.OpenLog(ctx, p.store, 0, m.Size)
	if err != nil {
		return err
	}
	defer body.Close()
	in, next := bufio.NewReaderSize(body, 256<<10), m.Segment.StartOffset
	var data bytes.Buffer
	for left := m.Size; left > 0; left -= int64(data.Len()) {
		header, err := in.Peek(int(min(left, batch.HeaderSize)))
		if err != nil {
			return err
		}
		e, err := batch.ReadEntry(header)
		if err != nil || int64(e.Size) > left || e.BaseOffset < next || e.LastOffset > m.Segment.EndOffset {
			return fmt.Errorf("at byte %d: %w", m.Size-left, cmp.Or(err, batch.ErrCorrupt))
		}
		next = e.LastOffset + 1
		data.Reset()
		if _, err := io.CopyN(&data, in, int64(e.Size)); err != nil {
			return err
		}
		if err := visit(data.Bytes()); err != nil {
			return err
		}
	}
	return nil
}

// take handles those of some whole batches that are new and below end.
func (p *partitionReader) take(batches []byte, end int64, visit func([]byte) error) error {
	for len(batches) > 0 {
		e, err := batch.ReadEntry(batches)
		if err != nil {
			return err
		}
		data := batches[:e.Size]
		batches = batches[e.Size:]
		if e.LastOffset < p.next || e.LastOffset >= end {
			continue
		}
		p.done.Add(e.LastOffset + 1 - p.next)
		p.next = e.LastOffset + 1
		visible, err := p.follow(e, data)
		if err == nil && visible {
			err = visit(data)
		}
		if err != nil {
			return fmt.Errorf("offset %d: %w", e.BaseOffset, err)
		}
	}
	return nil
}

// follow verifies a batch, and notes the transaction that it begins or ends.
func (p *partitionReader) follow(e batch.Entry, data []byte) (visible bool, _ error) {
	if err := batch.Verify(data); err != nil || e.Magic < 2 {
		return true, err
	}
	h, err := batch.ReadHeader(data)
	first, open := p.open[h.ProducerID]
	switch {
	case err != nil:
		return false, err
	case h.Control() && open:
		delete(p.open, h.ProducerID)
		return false, p.noteMarker(data, first)
	case h.Control() || !h.Transactional():
		return !h.Control(), nil
	case !open:
		first = h.BaseOffset
		p.open[h.ProducerID] = first
	}
	return !p.aborted[first], nil
}

// noteMarker accepts a marker without a record, which compaction leaves once its transaction has none either.
func (p *partitionReader) noteMarker(data []byte, first int64) error {
	if err := p.markers.Reset(data, 0); err != nil {
		return err
	}
	var r batch.Record
	if p.markers.Next(&r) && len(r.Key) >= 4 &&
		kmsg.ControlRecordKeyType(binary.BigEndian.Uint16(r.Key[2:])) == kmsg.ControlRecordKeyTypeAbort {
		p.aborted[first] = true
	}
	return p.markers.Err()
}
