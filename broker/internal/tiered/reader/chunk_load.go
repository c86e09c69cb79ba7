package reader

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"gregor/log/vfs"
)

// bufferBytes is small enough for the bytes to stay in the CPU's cache between the socket, the file and the checksum.
const bufferBytes = 256 << 10

// chunkLoad returns the load of the chunk at the i-th border. Reader.mu must be held.
func (r *Reader) chunkLoad(x *index, i int) *load {
	from, resume := x.borders[i], min(x.borders[i+1].offset, x.segment.End)
	l := &load{key: key{x.segment.ID, chunkKind, from.pos}, segment: x.segment, size: x.loadSize(i)}
	l.run = func(ctx context.Context) (func(), error) {
		file := r.space.create(l.size)
		check := checker{
			from: from, size: l.size, rest: x.segment.Size - from.pos, lastOffset: x.segment.End - 1,
			maxBatch: max(int64(r.config.Settings().SocketRequestMaxBytes), defaultMaxBatch),
		}
		err := r.download(ctx, x, &check, file)
		// The batches before a damaged one are served. The error comes when a reader asks for that one.
		if check.length > 0 && (err == nil || isDamage(err)) {
			return func() {
				x.learn(r.keepChunk(l, file, check.contents))
				x.noteBatch(from.pos+check.length, check.unfinished)
			}, nil
		}
		r.space.discard(file, l.size)
		switch _, invalid := errors.AsType[damageError](err); {
		case err == nil:
			return func() { x.noteBatch(from.pos, check.unfinished) }, nil
		case invalid && !from.exact:
			return func() { x.remove(from.pos) }, nil
		}
		return nil, fmt.Errorf("offsets %d to %d, at byte %d of %s: %w",
			from.offset, resume-1, from.pos, x.segment.name.Log(), err)
	}
	return l
}

func (r *Reader) keepChunk(l *load, file vfs.File, found contents) *chunk {
	now := time.Now()
	c := &chunk{
		File: file, reader: r, key: l.key, contents: found,
		size: l.size, state: awaited, loaded: now, used: now, previous: l.previous,
	}
	c.checked.Store(&now)
	if l.wanted.IsZero() {
		c.state = readAhead
	}
	r.cache.chunks[c.key] = c
	return c
}

// download copies the bytes of a chunk into a file, and passes them by the checker.
func (r *Reader) download(ctx context.Context, x *index, check *checker, file vfs.File) error {
	size := min(check.size+prefixBytes, check.rest)
	body, err := x.manifest.OpenLog(ctx, r.config.Store, check.from.pos, size)
	if err != nil {
		return err
	}
	defer body.Close()
	buffer := r.buffers.Get().(*[bufferBytes]byte)
	defer r.buffers.Put(buffer)
	var pos int64
	check.more = func() ([]byte, error) {
		block := buffer[:min(bufferBytes, size-pos)]
		if len(block) == 0 {
			return nil, io.ErrUnexpectedEOF
		}
		if _, err := io.ReadFull(body, block); err != nil {
			return nil, err
		}
		if pos < check.size {
			if _, err := file.WriteAt(block[:min(int64(len(block)), check.size-pos)], pos); err != nil {
				r.space.avoidDisk(err)
				return nil, err
			}
		}
		pos += int64(len(block))
		return block, nil
	}
	return check.run()
}
