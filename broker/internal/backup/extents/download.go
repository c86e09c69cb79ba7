package extents

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"gregor/broker/internal/tiered/objectstore"
	"gregor/log/batch"
)

const (
	downloaders = 12
	// maxGap is how many unwanted bytes between two extents are cheaper than another request.
	maxGap = 512 << 10
)

// Target is a log to download.
type Target struct {
	Extents List
	// Write gets whole batches in their order, one call at a time. It may change them, but not keep them. Of an extent
	// above 5 MiB, it gets the first batches before the checksum is known, so an error of Download voids all.
	Write func(batches []byte) error
}

// PackError is the error of a Download.
type PackError struct {
	Pack Pack
	Err  error
}

func (e *PackError) Error() string { return fmt.Sprintf("%s: %v", e.Pack.Key(), e.Err) }
func (e *PackError) Unwrap() error { return e.Err }

// FaultyPack returns the pack that an error of Download shows to be missing or damaged.
func FaultyPack(err error) (_ Pack, found bool) {
	e, ok := errors.AsType[*PackError](err)
	if !ok || !errors.Is(e, objectstore.ErrNotFound) && !errors.Is(e, objectstore.ErrDamaged) {
		return Pack{}, false
	}
	return e.Pack, true
}

// Probe reads the last byte of a pack, which fails if it is missing, short or archived.
func (p Pack) Probe(ctx context.Context, store objectstore.Store) error {
	body, err := store.Get(ctx, p.Key(), p.Size-1, 1)
	if err != nil {
		return err
	}
	return body.Close()
}

// Download reads the batches of all targets. Extents that share a pack share a request. progress, which may be nil,
// is told of the bytes that have been written, by several goroutines.
func Download(ctx context.Context, store objectstore.Store, targets []Target, progress func(bytes int64)) error {
	requests := schedule(targets)
	workers, ctx := errgroup.WithContext(ctx)
	var taken atomic.Int64
	for range min(downloaders, len(requests)) {
		workers.Go(func() error {
			var buffer []byte
			// A chunk waits only for those of earlier requests, which other workers have taken.
			for i := taken.Add(1) - 1; i < int64(len(requests)); i = taken.Add(1) - 1 {
				r := requests[i]
				buffer = slices.Grow(buffer[:0], r.size())[:r.size()]
				if err := r.run(ctx, store, buffer, progress); err != nil {
					return &PackError{r[0].extent.Pack, err}
				}
			}
			return nil
		})
	}
	return workers.Wait()
}

// stream is a target during a download.
type stream struct {
	Target                // without the extents that are scheduled
	last    chan struct{} // the done of the last scheduled chunk
	sum     uint32        // of the current extent so far
	partial []byte        // the beginning of a batch
}

// chunk is an extent, or a part of a large one.
type chunk struct {
	stream      *stream
	extent      *Extent
	pos, end    int // in the pack
	after, done chan struct{}
}

// request is the chunks that one read of a pack has, by position.
type request []chunk

func (r request) size() int { return r[len(r)-1].end - r[0].pos }

// schedule orders the reads so that each log gets its extents in turn, and few packs are read twice. Rewritten extents
// come first, since they have the older records of a log although their packs are newer.
func schedule(targets []Target) (requests []request) {
	waiting := map[Pack][]*stream{}
	var packs []Pack // the keys of waiting, the next one last
	enqueue := func(s *stream) {
		if len(s.Extents) == 0 {
			return
		}
		pack := s.Extents[0].Pack
		if i, found := slices.BinarySearchFunc(packs, pack, laterFirst); !found {
			packs = slices.Insert(packs, i, pack)
		}
		waiting[pack] = append(waiting[pack], s)
	}
	ready := make(chan struct{})
	close(ready)
	for _, t := range targets {
		enqueue(&stream{Target: t, last: ready})
	}
	for len(packs) > 0 {
		pack := packs[len(packs)-1]
		packs = packs[:len(packs)-1]
		streams := waiting[pack]
		delete(waiting, pack)
		requests = append(requests, requestsFor(streams)...)
		for _, s := range streams {
			s.Extents = s.Extents[1:]
			enqueue(s)
		}
	}
	return requests
}

func laterFirst(a, b Pack) int {
	switch {
	case a.Rewritten == b.Rewritten:
		return cmp.Or(cmp.Compare(b.Number, a.Number), cmp.Compare(b.Random, a.Random),
			cmp.Compare(b.Size, a.Size), cmp.Compare(b.Time, a.Time))
	case a.Rewritten:
		return 1
	}
	return -1
}

// requestsFor schedules the next extent of each stream. They are all in one pack.
func requestsFor(streams []*stream) (requests []request) {
	slices.SortFunc(streams, func(a, b *stream) int { return cmp.Compare(a.Extents[0].Pos, b.Extents[0].Pos) })
	for _, s := range streams {
		e := &s.Extents[0]
		for pos, end := int(e.Pos), int(e.Pos)+int(e.Size); pos < end; pos += sharedBytes {
			c := chunk{s, e, pos, min(end, pos+sharedBytes), s.last, make(chan struct{})}
			s.last = c.done
			if n := len(requests); n > 0 && requests[n-1].takes(c) {
				requests[n-1] = append(requests[n-1], c)
			} else {
				requests = append(requests, request{c})
			}
		}
	}
	return requests
}

func (r request) takes(c chunk) bool {
	gap := c.pos - r[len(r)-1].end
	return gap >= 0 && gap <= maxGap && c.end-r[0].pos <= sharedBytes
}

func (r request) run(ctx context.Context, store objectstore.Store, buffer []byte, progress func(int64)) error {
	body, err := store.Get(ctx, r[0].extent.Pack.Key(), int64(r[0].pos), int64(len(buffer)))
	if err != nil {
		return err
	}
	_, err = io.ReadFull(body, buffer)
	if err := errors.Join(err, body.Close()); err != nil {
		return err
	}
	for _, c := range r {
		select {
		case <-c.after:
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := c.deliver(buffer[c.pos-r[0].pos : c.end-r[0].pos]); err != nil {
			return err
		}
		close(c.done)
		if progress != nil {
			progress(int64(c.end - c.pos))
		}
	}
	return nil
}

func (c chunk) deliver(data []byte) error {
	s, e := c.stream, c.extent
	s.sum = checksum(s.sum, data)
	isLast := c.end == int(e.Pos)+int(e.Size)
	if isLast {
		if s.sum != e.Checksum {
			return fmt.Errorf("%w: the checksum of offsets %d to %d is wrong", objectstore.ErrDamaged, e.From, e.To-1)
		}
		s.sum = 0
	}
	err := s.write(data)
	if errors.Is(err, batch.ErrCorrupt) || errors.Is(err, batch.ErrMagic) {
		return fmt.Errorf("%w: %w", objectstore.ErrDamaged, err)
	}
	if err == nil && isLast && len(s.partial) > 0 {
		return fmt.Errorf("%w: it ends inside a batch", objectstore.ErrDamaged)
	}
	return err
}

// write passes on whole batches. Only a batch that spans two chunks is copied.
func (s *stream) write(data []byte) error {
	for len(s.partial) > 0 && len(data) > 0 {
		size, err := neededSize(s.partial)
		if err != nil {
			return err
		}
		n := min(size-len(s.partial), len(data))
		s.partial, data = append(s.partial, data[:n]...), data[n:]
		if s.partial, err = s.writeWhole(s.partial); err != nil {
			return err
		}
	}
	rest, err := s.writeWhole(data)
	s.partial = append(s.partial, rest...)
	return err
}

// writeWhole returns what is left after the last whole batch.
func (s *stream) writeWhole(data []byte) (rest []byte, err error) {
	for rest = data; len(rest) > 0; {
		size, err := neededSize(rest)
		if err != nil {
			return nil, err
		}
		if size > len(rest) {
			break
		}
		rest = rest[size:]
	}
	if len(rest) < len(data) {
		err = s.Write(data[:len(data)-len(rest)])
	}
	if len(rest) == 0 {
		return nil, err
	}
	return rest, err
}

// neededSize returns the size of the first batch, or else how many bytes it takes to tell.
func neededSize(data []byte) (int, error) {
	if len(data) <= batch.MagicPos {
		return batch.MagicPos + 1, nil
	}
	return batch.EntrySize(data)
}
