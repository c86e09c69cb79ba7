package keyindex

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"gregor/log"
	"gregor/log/diskroom"
	"gregor/log/diskturn"
	"gregor/log/vfs"
)

const ext = ".keyindex"

func fileName(id log.SegmentID) string { return fmt.Sprintf("%020d%s", id.Base(), ext) }

// segmentIndex is the index of one segment.
type segmentIndex struct {
	fs  vfs.FS
	log *log.Log
	id  log.SegmentID

	published atomic.Pointer[chunks]
	tail      atomic.Pointer[tail] // may be nil
	damaged   atomic.Bool          // set by a lookup

	// For the indexer's goroutine.
	loaded  bool
	failure error     // of the last step
	retryAt time.Time // after a failure
}

// chunks cover a segment from its beginning, without a gap.
type chunks []*chunk

// next returns an empty chunk that follows the others in a segment with this base offset.
func (list chunks) next(base int64) *chunk {
	s := &chunk{header: header{Version: version, From: base}}
	if n := len(list); n > 0 {
		last := list[n-1]
		s.From, s.Pos, s.at = last.To, last.End, last.at+last.size()
	}
	s.To, s.End = s.From, s.Pos
	return s
}

func (x *segmentIndex) path() string { return filepath.Join(x.log.Dir(), fileName(x.id)) }

func (x *segmentIndex) chunks() chunks {
	if list := x.published.Load(); list != nil {
		return *list
	}
	return nil
}

func (x *segmentIndex) publish(list chunks) { x.published.Store(new(slices.Clip(list))) }

// load publishes the chunks of the file up to the first that does not describe the segment, and removes the rest.
func (x *segmentIndex) load(from *source) error {
	if x.id.Size() == 0 {
		return x.remove()
	}
	file, err := x.fs.Open(x.path())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return errors.Join(err, x.remove()) // another user may own it, and the next try then starts afresh
	}
	defer file.Close()
	size, err := file.Size()
	if err == nil {
		err = from.open(x.log, x.id)
	}
	if err != nil {
		return err
	}
	defer from.close()
	var list chunks
	for {
		want := list.next(x.id.Base())
		s, err := readChunk(file, want.at)
		valid := err == nil && s.From == want.From && s.Pos == want.Pos && s.at+s.size() <= size
		if valid {
			if valid, err = from.matches(&s.header); err != nil {
				return err
			}
		}
		switch {
		case valid:
			list = append(list, s)
			x.publish(list)
		case len(list) == 0:
			return x.remove()
		case want.at < size:
			return file.Truncate(want.at)
		default:
			return nil
		}
	}
}

func (x *segmentIndex) remove() error {
	x.publish(nil)
	x.tail.Store(nil)
	if err := x.fs.Remove(x.path()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// plan returns the chunks after which another is to be built, if one is due. The short ones at the end are replaced
// when they add up to a full one or the segment is closed, so that a batch is read about twice at most.
func (x *segmentIndex) plan(l limits, closed bool) (keep chunks, due bool) {
	list, size := x.chunks(), x.id.Size()
	full, entries := len(list), 0
	for ; full > 0 && !list[full-1].Full; full-- {
		entries += int(list[full-1].Entries)
	}
	rest := size - list.next(0).Pos
	switch {
	case closed:
		return list[:full], rest > 0 || len(list)-full > 1
	case rest < l.minBytes && !x.tail.Load().isFull():
		return nil, false
	case size-list[:full].next(0).Pos >= l.maxBytes || entries >= l.maxEntries:
		return list[:full], true
	}
	return list, true
}

// extend builds the chunk that follows keep, and puts it in the place of any others.
func (x *segmentIndex) extend(b *builder, keep chunks) error {
	s := keep.next(x.id.Base())
	encoded, err := x.build(b, s)
	if err != nil {
		return err
	}
	if len(encoded) > diskroom.Negligible {
		room := x.log.Room().Open(diskroom.Addition, 0)
		defer room.Keep()
		if err := room.Take(context.Background(), int64(len(encoded))); err != nil {
			return err
		}
	}
	x.publish(keep)
	if err := x.write(encoded, s.at); err != nil {
		return err
	}
	x.publish(append(slices.Clip(keep), s))
	x.tail.Store(nil)
	return nil
}

// build is builder.build on this segment.
func (x *segmentIndex) build(b *builder, s *chunk) ([]byte, error) {
	if err := b.source.open(x.log, x.id); err != nil {
		return nil, err
	}
	defer b.source.close()
	if s.Pos >= b.source.end {
		return nil, errGone // an append has raised the size, but not yet the log's end
	}
	encoded, err := b.build(s)
	if err == nil && x.log.SegmentAt(x.id.Base()) != x.id {
		err = errGone
	}
	return encoded, err
}

// write makes b the end of the file.
func (x *segmentIndex) write(b []byte, at int64) error {
	file, err := x.fs.Open(x.path())
	if errors.Is(err, fs.ErrNotExist) {
		file, err = x.fs.Create(x.path())
	}
	if errors.Is(err, fs.ErrNotExist) {
		return errGone // the log has just been deleted or moved
	}
	if err != nil {
		return err
	}
	inTurn := x.log.Disk().File(diskturn.KeyIndex, file)
	if err = file.Truncate(at); err == nil {
		_, err = inTurn.WriteAt(b, at)
	}
	if err != nil {
		_ = file.Truncate(at) // gives the space back; load would ignore what is left
	} else if w, ok := file.(vfs.Writeback); ok {
		_ = w.StartWriteback(at, int64(len(b))) // dirty pages would slow the syncs of producers
	}
	return errors.Join(err, inTurn.Close())
}
