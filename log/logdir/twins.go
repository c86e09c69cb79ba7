package logdir

import (
	"bytes"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/log"
	"gregor/log/batch"
)

// twin is one of several logs of one partition.
type twin struct {
	dir   *Dir
	p     *Partition
	epoch int32
	start int64
	end   int64
	size  int64
}

// better says that a is more likely than b to be the newest: a move between directories ends with two logs that are the same, and only one of them goes on.
func (a *twin) better(b *twin) bool {
	switch {
	case (a.p.store == nil) != (b.p.store == nil):
		return a.p.store != nil
	case a.epoch != b.epoch:
		return a.epoch > b.epoch
	case a.end != b.end:
		return a.end > b.end
	case a.size != b.size:
		return a.size > b.size // segments were deleted from the other by hand
	}
	return a.start > b.start // the checkpoint of the copy may not have been written yet
}

// chooseTwins keeps one log of each partition that is in several directories, as a crash at the end of a move leaves it. The others are
// deleted, unless they could not be opened or have records of their own: a directory that was not in log.dirs for a while comes back with those.
func (s *Set) chooseTwins() {
	dirs := s.live()
	if len(dirs) < 2 {
		return
	}
	best := make(map[TopicPartition]*twin)
	for _, d := range dirs {
		for _, p := range d.Partitions() {
			t := newTwin(d, p)
			other := best[p.id]
			if other == nil {
				best[p.id] = t
				continue
			}
			if s.prefer(t, other) {
				t, other = other, t
				best[p.id] = other
			}
			s.dropTwin(t, other)
		}
	}
}

// prefer says that a is to stay rather than b. The log of an older topic of the same name is no rival, however long it is.
func (s *Set) prefer(a, b *twin) bool {
	if ours := s.current(a.p); ours != s.current(b.p) {
		return ours
	}
	return a.better(b)
}

// current says that a partition may be one of the topic that has its name now.
func (s *Set) current(p *Partition) bool {
	var none [16]byte
	if s.opts.TopicID == nil || p.topicID == none {
		return true
	}
	id := s.opts.TopicID(p.id.Topic)
	return id == none || id == p.topicID
}

func newTwin(d *Dir, p *Partition) *twin {
	t := &twin{dir: d, p: p, epoch: -1, end: -1}
	if l := p.Log(); l != nil {
		t.epoch, _ = l.LatestEpoch()
		t.start, t.end, t.size = l.StartOffset(), l.EndOffset(), l.Size()
	}
	return t
}

func (s *Set) dropTwin(t, kept *twin) {
	logger := s.opts.Logger.With("partition", t.p.id.String(), "kept", kept.dir.Path(), "end", kept.end, "other", t.dir.Path(), "other end", t.end)
	if t.p.store == nil {
		logger.Warn("partition is in two log directories, one of which cannot be read and is left alone", "error", t.p.err)
		t.dir.unlist(t.p)
		return
	}
	if !t.within(kept) || !t.segmentsIn(kept) {
		logger.Error("partition is in two log directories with different records: the other is left alone and not served; stop the broker and move away the one not wanted")
		t.p.store.Abandon()
		t.dir.unlist(t.p)
		return
	}
	logger.Warn("partition is in two log directories, as after a move that did not end: the older log is deleted")
	if err := t.dir.Delete(t.p.id); err != nil {
		logger.Error("the older log could not be deleted, the next start tries again", "error", err)
	}
}

// within says that kept has all that t has: the last batch of t, with its checksum, is in kept at the same offset. What cannot be read is not there.
func (t *twin) within(kept *twin) bool {
	own, other := t.p.Log(), kept.p.Log()
	if own == nil || own.LocalStart() == t.end {
		return true // nothing is in it
	}
	if other == nil {
		return false
	}
	a, err := firstBytes(own, t.end-1)
	if err != nil || len(a) == 0 {
		return false
	}
	b, err := firstBytes(other, t.end-1)
	return err == nil && bytes.Equal(a, b)
}

// segmentsIn reports whether kept has its own copy of every segment of t. That is so after an interrupted move, but
// not if an operator split the segments between the two, or linked them.
func (t *twin) segmentsIn(kept *twin) bool {
	fsys := t.dir.opts.FS
	entries, err := fsys.List(t.p.dir)
	return err == nil && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		if filepath.Ext(e.Name()) != ".log" {
			return false
		}
		path := filepath.Join(kept.p.dir, e.Name())
		own, err := fsys.Stat(filepath.Join(t.p.dir, e.Name()))
		if err != nil || isLink(path) {
			return true
		}
		other, err := fsys.Stat(path)
		return own.Size() > 0 && (err != nil || other.Size() < own.Size())
	})
}

// firstBytes are those of the batch that holds offset, up to the end of the longest header; every format has its checksum among them.
func firstBytes(l *log.Log, offset int64) ([]byte, error) {
	s, err := l.Fetch(log.FetchRequest{Offset: offset, MaxBytes: batch.HeaderSize, Limit: log.ToLogEnd, MinOne: true})
	if err != nil || s.Size == 0 {
		return nil, err
	}
	defer s.Release()
	b := make([]byte, min(s.Size, s.FirstBatch, batch.HeaderSize))
	if _, err := s.File.ReadAt(b, s.Pos); err != nil && err != io.EOF {
		return nil, err
	}
	return b, nil
}
