package log

import (
	"fmt"

	"gregor/log/batch"
	"gregor/log/mirrorlog"
	"gregor/log/tierlog"
)

// Mirror returns the operations of a leader that copies its records from another cluster. Their types are internal, so
// they are for the broker only.
func (l *Log) Mirror() mirrorlog.Role { return mirrorRole{l} }

type mirrorRole struct{ log *Log }

func (r mirrorRole) Set(mirror bool) {
	l := r.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.role.mirror = mirror; !mirror {
		l.role.mirrorWriter = nil
	}
}

func (r mirrorRole) Open(epoch int32) (mirrorlog.Writer, error) {
	l := r.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.role.mirror || l.role.follower != nil || l.role.epoch != epoch {
		return nil, ErrNotLeader
	}
	l.role.mirrorWriter = &Follower{log: l, epoch: epoch, ofMirror: true}
	return mirrorWriter{l, l.role.mirrorWriter}, nil
}

// mirrorWriter appends as a follower does, but cannot truncate and leaves the high watermark to the leader's rules.
type mirrorWriter struct {
	log      *Log
	follower *Follower
}

func (w mirrorWriter) Append(records []byte) (int, error) {
	for rest := records; ; {
		e, err := batch.ReadEntry(rest)
		if err != nil || e.Size > len(rest) {
			return w.follower.AppendBacklog(records)
		}
		if e.Magic == 2 {
			batch.Stamp(rest, e.BaseOffset, w.follower.epoch)
		}
		rest = rest[e.Size:]
	}
}

func (w mirrorWriter) SkipTo(end int64) error {
	_, err := w.Append(tierlog.Filler(end-1, end-1, w.follower.epoch))
	return err
}

func (w mirrorWriter) MoveStart(start int64) (bool, error) { return w.follower.MoveStart(start) }

func (w mirrorWriter) BatchAt(offset int64) ([]byte, error) {
	slice, err := w.log.Read(offset, 0, ToLogEnd, true)
	if err != nil && offset >= w.log.localStart() {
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

func (w mirrorWriter) Err() error { return w.follower.lockAndCheck() }

func (w mirrorWriter) Close() {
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
