package keyindex

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"gregor/log"
)

const (
	// turn is how many chunks a partition may build before the others get their turn.
	turn = 8
	// retryAfter is how long a segment is left alone after a failure.
	retryAfter = 30 * time.Second
)

// partition has the indexes of one log. It belongs to the indexer's goroutine.
type partition struct {
	*Indexer
	log     *log.Log
	indexes map[log.SegmentID]*segmentIndex
	tidy    bool  // the directory has no index files other than those of indexes
	failure error // of any of the indexes
}

// track makes ids the segments that have an index, and removes the files of all others.
func (p *partition) track(ids []log.SegmentID) {
	known := 0
	for _, id := range ids {
		if p.indexes[id] != nil {
			known++
		}
	}
	if known < len(p.indexes) || known < len(ids) {
		next := make(map[log.SegmentID]*segmentIndex, len(ids))
		for _, id := range ids {
			if next[id] = p.indexes[id]; next[id] == nil {
				next[id] = &segmentIndex{fs: p.FS, log: p.log, id: id}
				p.segments.Store(id, next[id])
			}
			delete(p.indexes, id)
		}
		p.tidy = p.tidy && len(p.indexes) == 0
		p.forget()
		p.indexes = next
	}
	if !p.tidy {
		p.removeOthers(ids)
		p.tidy = true
	}
}

// forget withdraws the indexes from lookups, and leaves their files.
func (p *partition) forget() {
	for id := range p.indexes {
		p.segments.Delete(id)
	}
	p.indexes = nil
}

func (p *partition) removeOthers(ids []log.SegmentID) {
	keep := make(map[string]bool, len(ids))
	for _, id := range ids {
		keep[fileName(id)] = true
	}
	dir := p.log.Dir()
	entries, err := p.FS.List(dir)
	for _, e := range entries {
		if filepath.Ext(e.Name()) == ext && !keep[e.Name()] {
			err = errors.Join(err, p.FS.Remove(filepath.Join(dir, e.Name())))
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		p.failures.Add(1)
		p.Logger.Warn("unused key index files cannot be removed; the next start tries again", "dir", dir, "error", err)
	}
}

// update takes the partition's turn, the newest segment first, and reports whether it has done anything.
func (p *partition) update(ctx context.Context, b *builder) bool {
	ids := p.log.SegmentIDs()
	p.track(ids)
	steps := 0
	p.failure = nil
	for i, id := range slices.Backward(ids) {
		x := p.indexes[id]
		for steps < turn && ctx.Err() == nil && (x.retryAt.IsZero() || p.Now().After(x.retryAt)) {
			x.failure = nil
			worked, err := p.step(b, x, i < len(ids)-1)
			if err != nil && ctx.Err() == nil {
				p.failed(x, err)
			}
			if !worked || err != nil {
				break
			}
			steps++
		}
		p.failure = cmp.Or(p.failure, x.failure)
	}
	return steps > 0
}

// step does the next thing that an index needs, if there is any.
func (p *partition) step(b *builder, x *segmentIndex, closed bool) (worked bool, err error) {
	if !x.loaded {
		err = x.load(&b.source)
		x.loaded = err == nil
		return true, err
	}
	if x.damaged.Swap(false) {
		p.damaged.Add(1)
		p.Logger.Warn("a key index is damaged or missing, and is built again", "file", x.path())
		return true, x.remove()
	}
	keep, due := x.plan(b.limits, closed)
	switch {
	case p.log.Err() != nil, !due && closed:
		return false, nil
	case !due: // this does not count as work, or a steady producer would keep the indexer from resting
		return false, x.extendTail(b)
	case p.DiskFull(filepath.Dir(p.log.Dir())):
		return false, nil
	}
	return true, x.extend(b, keep)
}

func (p *partition) failed(x *segmentIndex, err error) {
	if errors.Is(err, errGone) || errors.Is(err, log.ErrClosed) || p.log.SegmentAt(x.id.Base()) != x.id {
		return
	}
	x.failure = fmt.Errorf("%s: %w", x.path(), err)
	p.failures.Add(1)
	x.retryAt = p.Now().Add(retryAfter)
}
