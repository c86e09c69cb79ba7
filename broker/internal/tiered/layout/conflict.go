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
			inA, errA := batchID(ctx, store, a, offset)
			inB, errB := batchID(ctx, store, b, offset)
			if err := cmp.Or(Unreadable(errA, a.Segment.Name), Unreadable(errB, b.Segment.Name)); err != nil {
				return nil, nil, err
			}
			if inA != inB && inA != "" && inB != "" {
				return &a.Segment, &b.Segment, nil
			}
		}
	}
	return nil, nil, nil
}

// batchID identifies the batch that holds an offset. It is empty if compaction had removed that.
func batchID(ctx context.Context, store objectstore.Store, m *Manifest, offset int64) (string, error) {
	body, err := m.OpenLog(ctx, store, 0, m.Size)
	if err != nil {
		return "", err
	}
	defer body.Close()
	in := bufio.NewReaderSize(body, 64<<10)
	for {
		header, errRead := in.Peek(batch.HeaderSize) // a message of an old format may be shorter
		if len(header) == 0 && errRead == io.EOF {
			return "", nil
		}
		e, err := batch.ReadEntry(header)
		switch {
		case err != nil || len(header) < batchIDBytes:
			return "", cmp.Or(errRead, err)
		case e.BaseOffset > offset:
			return "", nil
		case e.LastOffset >= offset:
			return string(header[:batchIDBytes]), nil
		}
		if _, err := in.Discard(e.Size); err != nil {
			return "", err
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
