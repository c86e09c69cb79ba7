package lag

import (
	"context"
	"io"
	"slices"

	"gregor/broker/internal/replication/wholelog"
	"gregor/log"
	"gregor/log/batch"
)

// NextRecord is the first record after a position that a consumer with read_committed gets.
type NextRecord struct {
	Known     bool
	Exists    bool
	Timestamp int64
	// Offset is that of the record, or else how far the search has come.
	Offset int64
}

// FindNextRecord reads batch headers from an offset on, and takes each from the budget.
func FindNextRecord(ctx context.Context, l wholelog.Log, offset int64, budget *int) NextRecord {
	for offset = max(offset, l.StartOffset()); *budget > 0 && ctx.Err() == nil; *budget-- {
		if offset >= l.LastStable() {
			return NextRecord{Known: true, Offset: offset}
		}
		h, aborted, err := readHeader(l, offset)
		if err != nil {
			break
		}
		if !aborted && !h.Control() && h.Count > 0 {
			return NextRecord{Known: true, Exists: true, Timestamp: h.MaxTimestamp, Offset: max(offset, h.BaseOffset)}
		}
		offset = h.LastOffset() + 1
	}
	return NextRecord{Offset: offset}
}

// readHeader returns the header of the first batch at or after an offset, and whether the batch is aborted.
func readHeader(l wholelog.Log, offset int64) (h batch.Header, aborted bool, err error) {
	parse := func(slice log.Slice) (size int, transactional bool, err error) {
		var raw [batch.HeaderSize]byte
		if n, err := slice.File.ReadAt(raw[:], slice.Pos); n < len(raw) {
			return 0, false, err
		}
		h, err = batch.ReadHeader(raw[:])
		return slice.Size, h.Transactional() && !h.Control(), err
	}
	out, err := l.Fetch(log.FetchRequest{
		Offset: offset, Limit: log.ToLastStable, MinOne: true, Aborted: true, Trim: parse, Unverified: true,
	})
	defer out.Release()
	if err == nil && out.Size == 0 {
		err = io.EOF
	}
	return h, slices.ContainsFunc(out.Aborted, func(t log.AbortedTxn) bool {
		return t.ProducerID == h.ProducerID && t.FirstOffset <= h.BaseOffset && h.BaseOffset <= t.LastOffset
	}), err
}
