package layout

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/log/batch"
)

// batchIDBytes reach from the start of a batch to the end of its checksum.
const batchIDBytes = 21

// EpochAt returns the leader epoch of an offset, given the first offset of each epoch. It is -1 below all of them.
func EpochAt(starts map[int32]int64, offset int64) int32 {
	found := int32(-1)
	for epoch, start := range starts {
		if start <= offset {
			found = max(found, epoch)
		}
	}
	return found
}

// FindConflict returns the first two copies that have different records under one offset and epoch, or nil. It
// downloads only copies that overlap, which are rare. The copies must be in the order of their starts.
func FindConflict(ctx context.Context, store objectstore.Store, sorted []*Manifest) (_, _ *Segment, _ error) {
	for i, a := range sorted {
		for _, b := range sorted[i+1:] {
			offset := min(a.Segment.EndOffset, b.Segment.EndOffset)
			if b.Segment.StartOffset > offset {
				break
			}
			if EpochAt(a.Segment.LeaderEpochs, offset) != EpochAt(b.Segment.LeaderEpochs, offset) {
				continue
			}
			inA, errA := findBatch(ctx, store, a, offset)
			inB, errB := findBatch(ctx, store, b, offset)
			if err := cmp.Or(Unreadable(errA, a.Segment.Name), Unreadable(errB, b.Segment.Name)); err != nil {
				return nil, nil, err
			}
			if inA.contradicts(inB) {
				return &a.Segment, &b.Segment, nil
			}
		}
	}
	return nil, nil, nil
}

// batchID identifies a batch. It is zero for one that compaction had removed.
type batchID struct {
	header      string
	first, last int64
	// mayBeCut says that a trim may have removed records, so that other copies of the batch have other bytes.
	mayBeCut bool
}

func (id batchID) contradicts(other batchID) bool {
	switch {
	case id.header == "" || other.header == "":
		return false
	case id.mayBeCut || other.mayBeCut:
		return id.first != other.first || id.last != other.last
	}
	return id.header != other.header
}

// lacksRecords reports whether a batch may have had more records. A compressed set of an old format does not tell.
func lacksRecords(e batch.Entry, header []byte) bool {
	if e.Magic < 2 {
		return e.Codec != batch.None
	}
	h, err := batch.ReadHeader(header)
	return err == nil && h.Count <= h.LastDelta
}

// findBatch identifies the batch that holds an offset.
func findBatch(ctx context.Context, store objectstore.Store, m *Manifest, offset int64) (id batchID, err error) {
	body, err := m.OpenLog(ctx, store, 0, m.Size)
	if err != nil {
		return id, err
	}
	defer body.Close()
	in := bufio.NewReaderSize(body, 64<<10)
	for isFirst := true; ; isFirst = false {
		header, errRead := in.Peek(batch.HeaderSize) // a message of an old format may be shorter
		if len(header) == 0 && errRead == io.EOF {
			return id, nil
		}
		e, err := batch.ReadEntry(header)
		switch {
		case err != nil || len(header) < batchIDBytes:
			return id, cmp.Or(errRead, err)
		case e.BaseOffset > offset:
			return id, nil
		case e.LastOffset >= offset:
			id = batchID{header: string(header[:batchIDBytes]), first: e.BaseOffset, last: e.LastOffset}
			id.mayBeCut = isFirst && lacksRecords(e, header)
			return id, nil
		}
		if _, err := in.Discard(e.Size); err != nil {
			return id, err
		}
	}
}

// ConflictError describes a result of FindConflict.
func ConflictError(a, b *Segment) error {
	return fmt.Errorf("%s and %s have different records at the same offsets; move the manifests of the history that "+
		"you do not want out of the bucket", a.Log(), b.Log())
}

// MayBeDamage reports whether the error of reading a segment can be a reason to give that segment up.
func MayBeDamage(err error) bool {
	return err != nil && !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded) &&
		!errors.Is(err, objectstore.ErrRejected) && !errors.Is(err, objectstore.ErrArchived)
}

// Unreadable adds advice to the error of reading a segment, which may be nil.
func Unreadable(err error, name Name) error {
	if !MayBeDamage(err) {
		return err
	}
	return fmt.Errorf("%w; if the segment is damaged, move %s out of the bucket", err, name.Manifest())
}
