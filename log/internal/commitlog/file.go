package commitlog

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"gregor/internal/files/osfile"
	"gregor/log/diskroom"
	"gregor/log/internal/syncpoint"
	"gregor/log/vfs"
)

// hasRoom reports whether the disk can spare a file with that many chunks, of which some are present.
func (l *Log) hasRoom(chunks, present int) bool {
	if diskroom.Of(l.opts.FS, l.opts.Dir).Available(diskroom.Addition) < chunkStart(chunks-present) {
		return false
	}
	usage, err := l.opts.FS.Usage(l.opts.Dir)
	if err != nil {
		return errors.Is(err, vfs.ErrUnsupported)
	}
	// A file system that does not count its blocks, such as ramfs, reports a size of 0.
	return usage.Total == 0 || usage.Free >= max(minFree, freeFactor*chunkStart(chunks))
}

// create makes the file under another name first, so that it never exists without its header.
func (l *Log) create() {
	l.mu.Lock()
	h := header{tail: l.next, chunks: minChunks}
	l.wanted, l.retryAt = false, time.Now().Add(retryDelay)
	l.mu.Unlock()
	if !l.hasRoom(h.chunks, 0) {
		return
	}
	_, _ = rand.Read(h.id[:]) // never fails
	path := filepath.Join(l.opts.Dir, FileName)
	handles, err := l.createFile(h, path)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.littered = true; err != nil {
		l.opts.Logger.Warn("the commit log cannot be created, so partitions sync their own segments, which is slower",
			"file", path, "error", err)
		return
	}
	l.header, l.path, l.head, l.holed = h, path, noChunk, false
	l.handles, l.idle = handles, slices.Clone(handles)
	l.addChunks(h.chunks)
}

func (l *Log) createFile(h header, path string) ([]syncedFile, error) {
	fsys, temporary := l.opts.FS, filepath.Join(l.opts.Dir, newName)
	if err := fsys.Remove(temporary); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	empty, err := fsys.Create(temporary)
	if err != nil {
		return nil, err
	}
	err = errors.Join(empty.Close(), l.update(temporary, 0, h))
	if err == nil {
		err = fsys.Rename(temporary, path)
	}
	if err != nil {
		_ = fsys.Remove(temporary) // the next attempt or Close tries again
		return nil, err
	}
	// The first writes of the headers have also allocated their blocks. Only these show the disk's latency.
	if err := errors.Join(fsys.SyncDir(l.opts.Dir), l.update(path, h.chunks, h)); err != nil {
		return nil, err
	}
	if err := l.opts.SyncPoints.SetCommitLog(syncpoint.CommitLog{InUse: true, Next: h.tail}); err != nil {
		return nil, err
	}
	return openHandles(fsys, path)
}

// reopen prepares the file of an earlier process for new frames. It erases the frames at the given positions, which
// would count as soon as a new frame had filled the hole before them.
func (l *Log) reopen(unacknowledged []int64) error {
	handles, err := openHandles(l.opts.FS, l.path)
	if err != nil {
		return err
	}
	l.handles, l.idle = handles, slices.Clone(handles)
	file := handles[0]
	// The last frames or header of a killed process may be only in the page cache, and later frames depend on both.
	if err := errors.Join(file.Sync(), l.opts.FS.SyncDir(l.opts.Dir), l.writeHeaders(file, l.header)); err != nil {
		return err
	}
	for _, at := range unacknowledged {
		if err := file.write(aligned(blockSize), at); err != nil {
			return err
		}
	}
	if len(unacknowledged) > 0 {
		l.opts.Logger.Info("writes that were in flight and not acknowledged are dropped from the commit log",
			"file", l.path, "writes", len(unacknowledged))
	}
	return l.opts.SyncPoints.SetCommitLog(syncpoint.CommitLog{InUse: true, Next: l.next})
}

// update fills the chunks from the given one on with zeros, and then writes h. It has a handle of its own, so that it
// cannot take the report of a failed write from a frame.
func (l *Log) update(path string, from int, h header) error {
	file, err := openSynced(l.opts.FS, path)
	if err != nil {
		return err
	}
	defer file.Close()
	var zeros []byte
	for chunk := from; chunk < h.chunks; chunk++ {
		if zeros == nil {
			zeros = aligned(chunkSize)
		} else if from >= growChunks { // a smaller file could fill up in one pause
			l.yieldDisk()
		}
		if err := file.write(zeros, chunkStart(chunk)); err != nil {
			return err
		}
	}
	return l.writeHeaders(file, h)
}

// yieldDisk pauses unless space is short. Without pauses, every frame during a growth waits behind a chunk of zeros.
func (l *Log) yieldDisk() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.hurried() {
		l.pause(syncPause)
	}
}

// writeHeaders writes one copy after the other, so that a power cut can tear only one.
func (l *Log) writeHeaders(file syncedFile, h header) error {
	block := h.encode()
	for i := range int64(headerCount) {
		start := time.Now()
		if err := file.write(block, i*blockSize); err != nil {
			return err
		}
		took := time.Since(start)
		l.mu.Lock()
		l.disk.noteHeaderWrite(took)
		l.mu.Unlock()
	}
	return nil
}

// addChunks extends the free space to a total of n chunks. l.mu must be held.
func (l *Log) addChunks(n int) {
	for chunk := len(l.newest); chunk < n; chunk++ {
		l.newest, l.free = append(l.newest, 0), append(l.free, chunk)
		l.fills = append(l.fills, chunkFill{})
		if l.leftToErase > 0 {
			l.leftToErase++ // the way round the file has become longer
		}
	}
}

// allocate extends the file durably without writing to it.
func (l *Log) allocate(path string, chunks int) error {
	file, err := l.opts.FS.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return err
	}
	size = max(size, chunkStart(chunks)) // after a failed attempt, one of the headers may count more chunks
	if err := file.Preallocate(size); err != nil {
		return err
	}
	if err := file.Truncate(size); err != nil {
		return err
	}
	return file.Sync()
}

// grow reports whether the file has become larger.
//
// New chunks are filled with zeros, because the first write to a block that is only allocated changes metadata of the
// file system, which takes several times as long as a small frame. Under a heavy load they are only allocated: large
// frames hardly notice, and the zeros would take the disk's bandwidth when it is needed most.
func (l *Log) grow() bool {
	l.mu.Lock()
	h, path, from, bulk, wanted := l.header, l.path, l.chunks, l.bulk, l.wantedChunks()
	l.mu.Unlock()
	if h.chunks = min(2*from, wanted); bulk && l.hasRoom(h.chunks, from) && l.allocate(path, h.chunks) == nil {
		from = h.chunks
	} else if h.chunks = min(h.chunks, from+growChunks); !l.hasRoom(h.chunks, from) {
		return false
	}
	err := l.update(path, from, h)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil { // a pass follows, which notices a failing disk
		l.growAt = time.Now().Add(retryDelay)
		return false
	}
	l.chunks = h.chunks
	l.addChunks(h.chunks)
	return true
}

// CheckFile gives up the file if another program has removed or replaced it. Nothing is lost, because the segments have
// all its records and are synced at once.
func (l *Log) CheckFile() {
	l.mu.Lock()
	path, handles, id := l.path, l.handles, l.id
	l.mu.Unlock()
	if len(handles) == 0 {
		return
	}
	err := osfile.CheckInPlace(l.opts.FS.Stat, path, osfile.Describe(handles[0].File))
	l.mu.Lock()
	defer l.mu.Unlock()
	stillInUse := l.path == path && l.id == id && !l.retiring && !l.closed
	if err != nil && stillInUse {
		l.fail(err)
	}
}
