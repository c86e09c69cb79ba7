package wholelog

import (
	"cmp"
	"errors"

	"gregor/broker/internal/replication/replica"
	"gregor/log"
)

// Chunk is the File of a slice of remote records.
type Chunk interface {
	// OffsetAfter returns an offset above those of all batches that begin below a position, and whether any of these
	// may belong to a transaction.
	OffsetAfter(pos int64) (offset int64, transactional bool)
	// EstimateOffsets returns about how many offsets a slice of this chunk has from an offset on, without reading it.
	EstimateOffsets(s *log.Slice, from int64) int64
}

// Fetch is log.Log.Fetch. A slice of remote records may end before its segment does.
func (l Log) Fetch(r log.FetchRequest) (log.Fetched, error) {
	if l.yields {
		r.InTurn, r.Reader = true, l.reader
	}
	for {
		out, err := l.Log.Fetch(r)
		switch {
		case err == nil || errors.Is(err, log.ErrClosed):
			return out, err
		case !l.IsRemote(r.Offset):
			return out, l.expiredOr(r.Offset, err)
		case r.Offset >= out.End:
			return out, nil
		}
		// The watermarks of the local attempt stand, because the remote read ends where that would have.
		slice, next, err := l.readRemote(r, out.End)
		if err == nil && slice.File != nil {
			out.Slice, out.Aborted, err = l.completeRemote(r, slice)
			return out, err
		}
		if err != nil || next >= out.End {
			return out, err
		}
		r.Offset = next
	}
}

// readRemote is replica.RemoteReader.Read for the batches below end.
func (l Log) readRemote(r log.FetchRequest, end int64) (slice log.Slice, next int64, err error) {
	read := replica.RemoteRead{
		Offset: r.Offset, Limit: end, MaxBytes: r.MaxBytes, MinOne: r.MinOne,
		Sequential: l.ctx == nil, LocalStart: l.LocalStart(),
	}
	err = l.askRemote(func(remote replica.RemoteReader) (err error) {
		slice, next, err = remote.Read(l.partition, read)
		return l.expiredOr(read.Offset, err)
	})
	return slice, next, err
}

// completeRemote trims a remote slice and looks up its aborted transactions. After an error it releases the slice.
func (l Log) completeRemote(r log.FetchRequest, slice log.Slice) (_ log.Slice, aborted []log.AbortedTxn, err error) {
	wanted := true
	if r.Trim != nil && slice.Size > 0 {
		slice.Size, wanted, err = r.Trim(slice)
	}
	end, transactional := slice.File.(Chunk).OffsetAfter(slice.Pos + int64(slice.Size))
	if err == nil && r.Aborted && wanted && transactional && slice.Size >= slice.FirstBatch {
		aborted, err = l.abortedIn(r.Offset, end)
		// The markers lie above the records, so retention has deleted none unless it has passed the records too.
		err = cmp.Or(l.checkStart(r.Offset), err)
	}
	if err != nil {
		slice.Release()
		return log.Slice{}, nil, err
	}
	return slice, aborted, nil
}

// abortedIn is log.Log.AbortedIn for both tiers.
func (l Log) abortedIn(from, to int64) ([]log.AbortedTxn, error) {
	for {
		local := l.LocalStart()
		var all []log.AbortedTxn
		if from < local {
			var complete bool
			err := l.askRemote(func(r replica.RemoteReader) (err error) {
				all, complete, err = r.AbortedIn(l.partition, from, to, local)
				return l.expiredOr(from, err)
			})
			if complete || err != nil {
				return all, err
			}
		}
		rest, err := l.Log.AbortedIn(from, to)
		if l.LocalStart() == local { // otherwise markers may have left with their segment
			return append(all, rest...), err
		}
	}
}
