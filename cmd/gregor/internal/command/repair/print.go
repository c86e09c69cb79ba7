package repair

import (
	"context"
	"errors"
	"io"
	"slices"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/command/logfiles"
	"gregor/internal/protocol"
)

// cachedChunks covers a batch that is read twice, because it is too large to be verified and decoded in one go.
const cachedChunks = 8

// print writes the records of the items. Damage ends only its own file.
func (r *repairer) print(plan []chosen) (failures error) {
	ctx, cancel := r.UntilInterrupted()
	defer cancel()
	for _, item := range plan {
		for i, listed := range item.Files {
			file := &remoteFile{ctx: ctx, session: r.Session, item: &item.RepairItem, index: i}
			failures = errors.Join(failures, logfiles.PrintRecords(r.Streams, r.Format, listed.Name, file, listed.Bytes))
			if file.failure != nil {
				return file.failure
			}
		}
	}
	return failures
}

// remoteFile is one of an item's files as an io.ReaderAt. It is not safe for concurrent use.
type remoteFile struct {
	ctx     context.Context
	session *admin.Session
	item    *protocol.RepairItem
	index   int
	chunks  []chunk // the newest last
	failure error
}

type chunk struct {
	position int64
	data     []byte
}

func (f *remoteFile) ReadAt(b []byte, position int64) (n int, err error) {
	for n < len(b) {
		at := position + int64(n)
		if at < 0 || at >= f.item.Files[f.index].Bytes {
			return n, io.EOF
		}
		within := at % protocol.SetAsideChunk
		data, err := f.chunkAt(at - within)
		if err != nil {
			return n, err
		}
		if within >= int64(len(data)) {
			return n, io.ErrUnexpectedEOF
		}
		n += copy(b[n:], data[within:])
	}
	return n, nil
}

func (f *remoteFile) chunkAt(position int64) (data []byte, _ error) {
	if i := slices.IndexFunc(f.chunks, func(c chunk) bool { return c.position == position }); i >= 0 {
		return f.chunks[i].data, nil
	}
	if f.failure == nil {
		read := protocol.SetAsideRead{ID: f.item.ID, File: f.index, Position: position}
		f.failure = ask(f.ctx, f.session, *f.item.Broker, protocol.ReadSetAside, read, &data)
	}
	if f.failure != nil {
		return nil, f.failure
	}
	f.chunks = append(f.chunks[max(0, len(f.chunks)+1-cachedChunks):], chunk{position, data})
	return data, nil
}
