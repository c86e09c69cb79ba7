package log

import (
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"sync"
	"time"

	"gregor/log/commit"
	"gregor/log/diskturn"
	"gregor/log/vfs"
)

const (
	// writebackBytes is how many bytes of bulk appends accumulate before their writeback starts.
	writebackBytes = 256 << 10
	// writebackAlign excludes the last page, which the next append dirties again.
	writebackAlign = 4 << 10
	// catchUpBytes is how much older dirty data an append writes back in addition to its own.
	catchUpBytes = 1 << 20
	// smallSyncBytes is the size below which appends leave their writeback to the sync that they wait for.
	smallSyncBytes = 1 << 20
	// maxPieces bounds the writes of one batch, and so its goroutines.
	maxPieces = 4
)

// StartWriteback implements commit.WritebackStarter for the bytes of an active segment.
func (s *segment) StartWriteback() { startWriteback(s.data.file, 0, 0) }

// startWriteback reports whether writeback has started. The next sync reports a write that fails.
func startWriteback(file vfs.File, off, length int64) bool {
	w, ok := file.(vfs.Writeback)
	return ok && w.StartWriteback(off, length) == nil
}

// writebackPhase shifts the sizes at which a log sends its data to the disk. Partitions that are filled evenly would
// otherwise all do so at the same moment, and the commit log would wait behind them.
func writebackPhase(dir string) int64 {
	return int64(crc32.ChecksumIEEE([]byte(filepath.Base(dir))) % writebackBytes)
}

// writeInPieces writes b at the end of the active segment, and returns the bytes written. Log.mu must be held.
//
// Unless pieces is nil, the disk works on the first pieces of b while the rest is copied. Starting their writeback can
// block, so it is left to goroutines, for which the caller waits without the lock. The last piece is left to the sync.
func (s *segment) writeInPieces(b []byte, pieces *sync.WaitGroup) (written int, err error) {
	start := s.size.Load()
	size := max(writebackBytes, len(b)/maxPieces+writebackAlign)
	for pieces != nil && len(b)-written > size {
		from := start + int64(written)
		// No page may belong to two pieces, or the second write would wait for the writeback of the first.
		length := (from+int64(size))&^(writebackAlign-1) - from
		n, err := s.data.file.WriteAt(b[written:][:length], from)
		written += n
		if err != nil || int64(n) < length {
			return written, err
		}
		pieces.Go(func() { s.sendToDisk(from, length) })
	}
	n, err := s.data.file.WriteAt(b[written:], start+int64(written))
	return written + n, err
}

// writeBehind starts the writeback of bulk appends ahead of their sync. No lock may be held.
//
// If the log syncs every append, as synced says, this keeps the disk busy while the batch waits for its sync. Any other
// log would pile up dirty pages that later fill the disk's queue, so its appends are slowed to the pace of the disk
// while clients wait for the syncs of other logs.
func (l *Log) writeBehind(synced bool) {
	s := l.list.Load().active()
	end := s.size.Load() &^ (writebackAlign - 1)
	seen := s.writebackSeen.Load()
	due := seen + writebackBytes
	if synced {
		due -= (seen + s.writebackPhase) % writebackBytes
	}
	if end < due || synced && l.awaitsSmallSync() {
		return
	}
	if !s.writebackSeen.CompareAndSwap(seen, end) {
		return
	}
	if synced {
		s.writebackTo.Store(end)
		began := time.Now()
		if s.sendToDisk(seen, end-seen) && !l.bulk.Load() {
			l.Disk().Awaited(diskturn.WritebackStart, end-seen, time.Since(began))
		}
		return
	}
	pacer := l.pacer()
	if pacer == nil || !pacer.Contended() {
		return
	}
	from := s.writebackTo.Load()
	to := min(end, from+end-seen+catchUpBytes)
	if to > from && s.writebackTo.CompareAndSwap(from, to) && s.sendToDisk(from, to-from) {
		pacer.Started(to-from, func() { s.awaitWriteback(from, to-from) })
	}
}

// awaitsSmallSync reports whether the next sync is so small that early writeback would only split its one write, and
// give the sync that is running more to flush.
func (l *Log) awaitsSmallSync() bool {
	l.flush.Lock()
	defer l.flush.Unlock()
	waiting := l.flush.gaps.bytes
	return waiting > 0 && waiting < smallSyncBytes
}

func (l *Log) pacer() *commit.Pacer {
	l.flush.Lock()
	to := l.flush.source
	l.flush.Unlock()
	if to == nil {
		return nil
	}
	return to.committer.Pacer
}

func (s *segment) sendToDisk(off, length int64) bool {
	file, err := s.log.handles.acquire(&s.data, s, logExt)
	if err != nil {
		return false
	}
	defer s.log.handles.release(&s.data)
	return startWriteback(file, off, length)
}

func (s *segment) awaitWriteback(off, length int64) {
	if file, done := s.ownDescriptor(); file != nil {
		done(awaitWriteback(file, off, length))
	}
}

// ownDescriptor opens the segment for a wait for its writeback. On the writer's descriptor, the wait could consume the
// error of a failed write, and a concurrent sync would then succeed. Unless file is nil, done must get the wait's result.
func (s *segment) ownDescriptor() (file vfs.File, done func(error)) {
	l := s.log
	if l.closed.Load() {
		return nil, nil
	}
	file, err := l.openRead(s.name(logExt))
	if err != nil {
		return nil, nil // deleted meanwhile, or out of descriptors
	}
	return file, func(err error) {
		defer file.Close()
		if err != nil {
			_ = l.failSync(fmt.Errorf("writing %s to the disk: %w", s.path(logExt), err))
		}
	}
}

// awaitWriteback waits for a range of file. Its error must be treated like that of a sync.
func awaitWriteback(file vfs.File, off, length int64) error {
	if w, ok := file.(vfs.Writeback); ok {
		if err := w.AwaitWriteback(off, length); !errors.Is(err, vfs.ErrUnsupported) {
			return err
		}
	}
	return nil
}

// trickle writes back a file that one goroutine writes sequentially and syncs at the end. At most two pieces are dirty
// or in the disk's queue, or as many as its turns allow, so neither the writes nor the final sync delay the syncs of
// appends.
type trickle struct {
	disk             *diskturn.Disk
	work             diskturn.Work
	awaited, started int64
	inTurns          diskturn.Writer
}

// wait must succeed before the file is synced, because the turns take over the report of a failed write.
func (t *trickle) wait() error { return t.inTurns.Wait() }

// wrote is called when file has grown to end. After an error the file must be discarded.
func (t *trickle) wrote(file vfs.File, end int64) error {
	end &^= writebackAlign - 1
	if end-t.started < writebackBytes {
		return nil
	}
	awaited, started := t.awaited, t.started
	if t.disk.Contended() {
		t.awaited, t.started = end, end
		return t.inTurns.Start(t.disk, t.work, file, awaited, end-awaited)
	}
	startWriteback(file, t.started, end-t.started)
	t.awaited, t.started = t.started, end
	if started == awaited {
		return nil
	}
	return awaitWriteback(file, awaited, started-awaited)
}
