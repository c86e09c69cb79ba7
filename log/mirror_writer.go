package log

import (
	"fmt"
	"sync"

	"gregor/log/batch"
	"gregor/log/skipped"
)

// The files mirror_*.go serve a leader that copies its records from another cluster. See docs/design/mirror.md.

// SetMirror says whether the log is a mirror. While it is, the appends of clients fail with ErrNotLeader.
func (l *Log) SetMirror(mirror bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.role.mirror = mirror; !mirror {
		l.role.mirrorWriter = nil
	}
}

// OpenMirror returns the only writer of a mirror that leads under the given epoch, or ErrNotLeader.
func (l *Log) OpenMirror(epoch int32) (*MirrorWriter, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.role.mirror || l.role.follower != nil || l.role.epoch != epoch {
		return nil, ErrNotLeader
	}
	l.role.mirrorWriter = &Follower{log: l, epoch: epoch, ofMirror: true}
	return &MirrorWriter{log: l, follower: l.role.mirrorWriter}, nil
}

// MirrorWriter appends as a follower does, but truncates only what is held, and leaves the high watermark to the
// leader's rules. It becomes void with Close, the next OpenMirror, another leader epoch or the end of the mirror, and
// then fails with ErrNotLeader. Only Err, Release and Close may be called concurrently with other methods.
type MirrorWriter struct {
	log      *Log
	follower *Follower
	// appending is locked before Log.mu. It keeps Release from missing a marker that is being appended.
	appending sync.Mutex
}

// Append is Follower.Append, except that it first stamps the local leader epoch into records, and holds the high
// watermark below the first COMMIT marker.
func (w *MirrorWriter) Append(records []byte) (int, error) {
	w.appending.Lock()
	defer w.appending.Unlock()
	// A hold at the log end is that of a marker whose append has failed, or which was cut.
	at, h := w.log.EndOffset(), w.log.currentHold()
	held := h.provisional || h.offset < at
	if !held && h.offset != NoLimit {
		if err := w.moveHold(NoLimit); err != nil {
			return 0, err
		}
	}
	for rest := records; ; {
		e, err := batch.ReadEntry(rest)
		if err != nil || e.Size > len(rest) {
			return w.follower.Append(records, CopyOptions{Backlog: true})
		}
		if e.Magic == 2 {
			batch.Stamp(rest, e.BaseOffset, w.follower.epoch)
		}
		if !held && e.Magic == 2 && needsRelease(rest[:e.Size]) {
			if err := w.moveHold(at); err != nil {
				return 0, err
			}
			held = true
		}
		at, rest = max(at, e.LastOffset+1), rest[e.Size:]
	}
}

// SkipTo appends an empty batch, so that the log ends at the given offset.
func (w *MirrorWriter) SkipTo(end int64) error {
	_, err := w.Append(skipped.Filler(end-1, end-1, w.follower.epoch))
	return err
}

// MoveStart is Follower.MoveStart.
func (w *MirrorWriter) MoveStart(start int64) (bool, error) { return w.follower.MoveStart(start) }

// BatchAt returns the batch that holds offset or follows it. It returns nil below the log start and at the end.
func (w *MirrorWriter) BatchAt(offset int64) ([]byte, error) {
	slice, err := w.log.Fetch(FetchRequest{Offset: offset, Limit: ToLogEnd, MinOne: true})
	if err != nil && offset >= w.log.LocalStart() {
		return nil, err
	}
	b, err := slice.Detach()
	if err == nil && b != nil {
		err = batch.Verify(b)
	}
	if err != nil {
		return nil, fmt.Errorf("reading offset %d of %s: %w", offset, w.log.Dir(), err)
	}
	return b, nil
}

// Err is nil while the writer can write.
func (w *MirrorWriter) Err() error { return w.follower.lockAndCheck() }

// Close makes the writer void.
func (w *MirrorWriter) Close() {
	w.log.mu.Lock()
	defer w.log.mu.Unlock()
	if w.log.role.mirrorWriter == w.follower {
		w.log.role.mirrorWriter = nil
	}
}

// syncMirrorForRoll makes the active segment of a mirror durable before the next one exists. Recovery could take the
// loss of the segment for retention, or that of its tail for compaction, and those records would never be copied again.
// Log.mu must be held; no client's append waits for it.
func (l *Log) syncMirrorForRoll(s *segment) error {
	if !l.role.mirror {
		return nil
	}
	if err := s.data.file.Sync(); err != nil {
		return l.failSync(fmt.Errorf("syncing %s: %w", s.path(logExt), err))
	}
	if err := l.fs.SyncDir(l.Dir()); err != nil {
		return l.storageFailed(err)
	}
	return nil
}
