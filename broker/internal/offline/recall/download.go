package recall

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/log"
	"gregor/log/atomicfile"
	"gregor/log/batch"
	"gregor/log/vfs"
)

// The sizes of the entries in Kafka's indexes, and the positions of their offsets.
const (
	offsetEntryBytes                = 8
	timeEntryBytes, timeEntryOffset = 12, 8
	txnEntryBytes, txnEntryMarker   = 34, 18
)

func (p piece) path(ext string) string {
	return filepath.Join(p.partition.Path, fmt.Sprintf("%020d%s", p.Segment.StartOffset, ext))
}

// download gives the segment its name only when its batches are verified and its indexes are durable.
func (r *recaller) download(ctx context.Context, p piece) error {
	err := atomicfile.ReplaceWith(r.fs, p.path(".log"), func(file vfs.File) error {
		if err := r.fetch(ctx, p, file); err != nil {
			return err
		}
		size, newest, err := p.verify(file)
		if err != nil {
			return err
		}
		if err := errors.Join(file.Truncate(size), file.Sync()); err != nil {
			return err
		}
		return r.writeIndexes(ctx, p, newest)
	})
	switch {
	case errors.Is(err, objectstore.ErrDamaged) || errors.As(err, new(*log.CorruptError)):
		return fmt.Errorf("%w; %s", err, adviceForDamage(p.partition, p.next))
	case err != nil:
		return fmt.Errorf("%w; the recall is not complete, so run it again", err)
	}
	return r.fs.SyncDir(p.partition.Path)
}

func (r *recaller) fetch(ctx context.Context, p piece, file vfs.File) error {
	body, err := p.OpenLog(ctx, r.store, 0, p.Size)
	if err != nil {
		return err
	}
	defer body.Close()
	_, err = io.CopyBuffer(io.NewOffsetWriter(file, 0), body, make([]byte, 1<<20))
	return err
}

// verify checks all batches of the copy, including what their checksums do not cover. It returns the size of those that
// belong to the piece, and the one of them with the largest timestamp.
func (p piece) verify(file io.ReaderAt) (size int64, newest batch.Entry, err error) {
	s, next := &p.Segment, p.Segment.StartOffset
	newest.MaxTimestamp = -1
	_, err = log.SurveySegment(file, s.Log(), 0, p.Size, true, func(e *log.Surveyed) error {
		epoch := layout.EpochAt(s.LeaderEpochs, e.LastOffset)
		misplaced := e.BaseOffset < next || e.LastOffset > s.EndOffset || e.BaseOffset < p.next && e.LastOffset >= p.next
		if misplaced || epoch >= 0 && e.LeaderEpoch > epoch {
			return fmt.Errorf("%s: %w: offset %d of leader epoch %d cannot be at byte %d",
				s.Log(), objectstore.ErrDamaged, e.BaseOffset, e.LeaderEpoch, e.Pos)
		}
		next = e.LastOffset + 1
		if next <= p.next {
			size = e.Pos + int64(e.Size)
			if e.MaxTimestamp > newest.MaxTimestamp {
				newest = e.Entry
			}
		}
		return nil
	})
	return size, newest, err
}

func (r *recaller) writeIndexes(ctx context.Context, p piece, newest batch.Entry) error {
	x, err := p.ReadIndexes(ctx, r.store)
	if err != nil {
		return err
	}
	x = cutIndexes(x, p.Segment.StartOffset, p.next, newest)
	files := map[string][]byte{".index": x.Offset, ".timeindex": x.Timestamp}
	if len(x.Transaction) > 0 {
		files[".txnindex"] = x.Transaction
	}
	for ext, content := range files {
		if err := atomicfile.WriteSynced(r.fs, p.path(ext), content); err != nil {
			return err
		}
	}
	return r.fs.SyncDir(p.partition.Path)
}

// cutIndexes drops the entries from an offset on. The time index then ends with newest, because retention goes by that.
func cutIndexes(x layout.Indexes, base, next int64, newest batch.Entry) layout.Indexes {
	order := binary.BigEndian
	x.Offset = keepWhile(x.Offset, offsetEntryBytes, func(e []byte) bool { return base+int64(order.Uint32(e)) < next })
	x.Transaction = keepWhile(x.Transaction, txnEntryBytes, func(e []byte) bool {
		return int64(order.Uint64(e[txnEntryMarker:])) < next
	})
	x.Timestamp = keepWhile(x.Timestamp, timeEntryBytes, func(e []byte) bool {
		return base+int64(order.Uint32(e[timeEntryOffset:])) < newest.LastOffset
	})
	if newest.MaxTimestamp >= 0 {
		x.Timestamp = order.AppendUint64(x.Timestamp, uint64(newest.MaxTimestamp))
		x.Timestamp = order.AppendUint32(x.Timestamp, uint32(newest.LastOffset-base))
	}
	return x
}

func keepWhile(index []byte, width int, keep func(entry []byte) bool) []byte {
	n := 0
	for n+width <= len(index) && keep(index[n:]) {
		n += width
	}
	return index[:n:n]
}
