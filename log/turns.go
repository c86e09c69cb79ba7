package log

import (
	"gregor/log/diskroom"
	"gregor/log/diskturn"
	"gregor/log/vfs"
)

// bulkAppendBytes is the size from which a copy of old records is worth a turn and a sync of its own.
const bulkAppendBytes = 128 << 10

// Disk returns what shares the log's disk between appends and bulk work. It is nil without Committer.Pacer.
func (l *Log) Disk() *diskturn.Disk { return l.disk.Load() }

// Room returns the account of the disk's space.
func (l *Log) Room() diskroom.Account { return diskroom.Of(l.fs, l.Dir()) }

func (c *Committer) disk() *diskturn.Disk {
	if c.Pacer == nil {
		return nil
	}
	return c.Pacer.Disk()
}

// turnsOf decides how a read shares the disk.
func (l *Log) turnsOf(r *FetchRequest) readTurns {
	if !r.InTurn {
		return readTurns{}
	}
	turns := readTurns{Reader: r.Reader, disk: l.Disk(), minOne: r.MinOne}
	// Records that only the commit log has made durable were written moments ago.
	recent := r.Offset >= l.synced.Load() && l.cfg.Load().FlushMessages == 1
	if recent || turns.loadsFirst() && !turns.disk.Contended() {
		turns.disk = nil
	}
	if turns.disk.Limits(r.Reader.Work) {
		l.noteBacklog(r.Reader.Work, r.Offset)
	}
	return turns
}

// noteBacklog tells the disk how much of the log is left for work that has reached an offset.
func (l *Log) noteBacklog(work diskturn.Work, offset int64) {
	l.Disk().Behind(work, l.Dir(), l.estimateBytesFrom(offset))
}

// estimateBytesFrom takes the records of a segment to be of one size.
func (l *Log) estimateBytesFrom(offset int64) int64 {
	list := *l.list.Load()
	i := max(list.find(offset), 0)
	left := int64(0)
	for _, s := range list[i:] {
		left += s.size.Load()
	}
	if s, end := list[i], min(list.limit(i), l.EndOffset()); offset > s.base && end > s.base {
		left -= int64(float64(s.size.Load()) * float64(offset-s.base) / float64(end-s.base))
	}
	return left
}

// cleanProgress is how far a clean is. One can take hours, so its backlog is reported while it runs.
type cleanProgress struct {
	dirty                  int64 // the bytes that become clean
	toRead, read, reported int64
}

// beginProgress expects the dirty bytes to be read for the index, and then all of c.list for the filter.
func (c *cleaner) beginProgress(firstDirty int64) {
	dirty := c.estimateBytesFrom(firstDirty) - c.estimateBytesFrom(c.bound)
	c.progress = cleanProgress{dirty: dirty, toRead: dirty}
	for _, s := range c.list {
		c.progress.toRead += s.size.Load()
	}
}

// noteRead counts the dirty bytes as done in proportion to what the clean has read.
func (c *cleaner) noteRead(bytes int) {
	p := &c.progress
	p.read += int64(bytes)
	if p.read-p.reported < chunkBytes || !c.Disk().Limits(diskturn.Compaction) {
		return
	}
	p.reported = p.read
	unread := float64(max(p.toRead-p.read, 0)) / float64(max(p.toRead, 1))
	c.Disk().Behind(diskturn.Compaction, c.Dir(), int64(unread*float64(p.dirty))+c.estimateBytesFrom(c.bound))
}

// readTurns is how one read shares the disk. The zero value takes no turns.
type readTurns struct {
	diskturn.Reader
	disk   *diskturn.Disk
	minOne bool
}

func (t readTurns) loadsFirst() bool { return !t.Deadline.IsZero() }

// load brings up to maxBytes from the first batch on into the page cache, if the reader has asked for that. It returns
// the position at which the slice must end, which is at most end.
func (t readTurns) load(file vfs.File, first entryPosition, end int64, maxBytes int) int64 {
	if t.disk == nil || !t.loadsFirst() || first.size > maxBytes && !t.minOne {
		return end
	}
	size := min(end-first.pos, int64(max(maxBytes, first.size)))
	if loaded := t.disk.Load(t.Work, file, first.pos, size, int64(first.size), t.Deadline); loaded < size {
		return first.pos + loaded
	}
	return end
}

// writeBackInTurn sends the last size bytes of the log to the disk, which leaves little for their sync to do. On a slow
// disk, it returns when they are on their way. No lock may be held.
func (f *Follower) writeBackInTurn(size int) {
	disk := f.log.Disk()
	if !disk.Contended() {
		return
	}
	work := diskturn.Replication
	if f.ofMirror {
		work = diskturn.Mirror
	}
	s := f.log.list.Load().active()
	end := s.size.Load()
	from := max(end-int64(size), 0)
	// The next append dirties the last page again, and its turn would have to wait for this one.
	end = max(end&^(writebackAlign-1), from)
	file, done := s.ownDescriptor()
	if file == nil {
		return
	}
	var w diskturn.Writer
	_ = w.Start(disk, work, file, from, end-from) // Finish has the error too
	w.Finish(done)
}
