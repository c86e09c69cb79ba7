package commitlog

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"path/filepath"
	"time"

	"gregor/log/vfs"
)

// The file consists of blocks that have been written before, so that a frame changes no metadata of the file system.
// Blocks from fallocate would not do: the first write to each changes its extent. The file starts small and grows
// under load, since most directories never need its full size.
const (
	minChunks  = 4
	growChunks = 16
	maxChunks  = 1 << 16
	noChunk    = -1
	// reservedChunks take only void entries, so that a truncation seldom has to wait for space.
	reservedChunks = 1

	// The file is created and grows only while it leaves minFree bytes on the disk, and freeFactor times its size.
	minFree    = 64 << 20
	freeFactor = 16
	// retryDelay is the pause after a file has failed or could not be created.
	retryDelay = 10 * time.Second
)

// space is the state of the file. Only the keeper goroutine creates, grows, frees and removes it.
type space struct {
	header        // as both copies have it
	path   string // empty while there is no file
	file   syncedFile
	// littered says that an attempt to create the file may have left something.
	littered bool
	wanted   bool // an append was declined for lack of a file
	retryAt  time.Time
	// retiring says that the file takes no more frames, and is removed when the segments are synced.
	retiring bool

	next     uint64   // sequence number
	newest   []uint64 // for each chunk, the sequence number of its last frame, or 0 if it is free
	free     []int
	head     int // the chunk that is being filled
	headUsed int

	// obstacle is why the last pass could not free everything.
	obstacle error
	passDue  bool
	drains   []chan struct{}
	hurry    bool
}

// resume goes on in the file of an earlier process.
func (l *Log) resume(found *Contents) {
	l.path, l.newest, l.passDue = found.Path, found.newest, true
	for chunk, newest := range l.newest {
		if newest == 0 {
			l.free = append(l.free, chunk)
		}
	}
	damaged := filepath.Base(l.path) == DamagedName
	if damaged {
		l.opts.Logger.Warn("the loss in a damaged commit log is accepted; what can be read is replayed, and the file is "+
			"then renamed; delete it when you no longer need it", "file", l.path, "readable partitions", len(found.Entries),
			"renamed", StaleName)
	}
	if l.retiring = damaged || l.maxChunks < minChunks; l.retiring {
		return
	}
	// The last frame or header of a killed process may be only in the page cache, and later frames depend on both.
	file, err := openSynced(l.opts.FS, l.path)
	if err == nil {
		l.file = file
		err = errors.Join(file.Sync(), l.opts.FS.SyncDir(l.opts.Dir), writeHeaders(file, l.header))
	}
	if err != nil {
		l.fail(err)
	}
}

// accepting reports whether appends are taken. While a log keeps the file from being freed they are not, which leaves
// the remaining space to void entries. l.mu must be held.
func (l *Log) accepting() bool {
	return l.path != "" && !l.retiring && !l.closed && l.obstacle == nil &&
		(len(l.free) > reservedChunks || len(l.free) == reservedChunks && l.head != noChunk && l.headUsed < chunkSize)
}

// declined notes an append that was not taken. l.mu must be held.
func (l *Log) declined() {
	if l.maxChunks < minChunks {
		return
	}
	l.stats.Bypassed++
	if l.path == "" && !l.wanted && !time.Now().Before(l.retryAt) {
		l.wanted = true
		signal(l.wakeKeeper)
	}
}

// place finds room for the next frame. l.mu must be held.
func (l *Log) place(size int, mayUseReserve bool) (at int64, ok bool) {
	if l.path == "" || l.retiring || l.closed {
		return 0, false
	}
	if l.head == noChunk || l.headUsed+size > chunkSize {
		if l.crowded(1) {
			signal(l.wakeKeeper)
		}
		if len(l.free) == 0 || len(l.free) <= reservedChunks && !mayUseReserve {
			return 0, false
		}
		l.head, l.headUsed, l.free = l.free[0], 0, l.free[1:]
	}
	at = chunkStart(l.head) + int64(l.headUsed)
	l.headUsed += size
	l.newest[l.head] = l.next
	return at, true
}

// crowded reports whether half of the file is in use after taking more chunks.
func (l *Log) crowded(more int) bool { return 2*(len(l.free)-more) <= len(l.newest) }

// fail gives up the file. l.mu must be held.
func (l *Log) fail(err error) {
	if !l.retiring {
		l.opts.Logger.Warn("the commit log cannot be written, so partitions sync their own segments, which is slower; "+
			"check the disk and the file's owner", "file", l.path, "error", err)
	}
	l.retiring, l.passDue = true, true
	signal(l.wakeKeeper)
}

func (l *Log) runKeeper() {
	for {
		switch l.nextChore() {
		case choreCreate:
			l.create()
		case choreGrow:
			if !l.grow() {
				l.pass()
			}
		case chorePass:
			l.pass()
		default:
			select {
			case <-l.stop:
				return
			case <-l.wakeKeeper:
			}
		}
	}
}

type chore int

const (
	choreNone chore = iota
	choreCreate
	choreGrow
	chorePass
)

func (l *Log) nextChore() chore {
	l.mu.Lock()
	defer l.mu.Unlock()
	crowded := l.path != "" && !l.retiring && l.obstacle == nil && l.crowded(0)
	switch {
	case l.closed:
		return choreNone
	case l.passDue || len(l.drains) > 0:
		return chorePass
	case l.path == "" && l.wanted:
		return choreCreate
	case crowded && len(l.newest) < l.maxChunks:
		return choreGrow
	case crowded:
		return chorePass
	}
	return choreNone
}

// hasRoom reports whether the disk can spare a file with that many chunks.
func (l *Log) hasRoom(chunks int) bool {
	usage, err := l.opts.FS.Usage(l.opts.Dir)
	return errors.Is(err, vfs.ErrUnsupported) || err == nil && usage.Free >= max(minFree, freeFactor*chunkStart(chunks))
}

// create makes the file under another name first, so that it never exists without its header.
func (l *Log) create() {
	l.mu.Lock()
	h := header{tail: l.next, chunks: minChunks}
	l.wanted, l.retryAt = false, time.Now().Add(retryDelay)
	l.mu.Unlock()
	if !l.hasRoom(h.chunks) {
		return
	}
	_, _ = rand.Read(h.id[:]) // never fails
	path := filepath.Join(l.opts.Dir, FileName)
	file, err := l.createFile(h, path)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.littered = true; err != nil {
		l.opts.Logger.Warn("the commit log cannot be created, so partitions sync their own segments, which is slower",
			"file", path, "error", err)
		return
	}
	l.header, l.path, l.file, l.head = h, path, file, noChunk
	l.addChunks(h.chunks)
}

func (l *Log) createFile(h header, path string) (syncedFile, error) {
	fsys, temporary := l.opts.FS, filepath.Join(l.opts.Dir, newName)
	if err := fsys.Remove(temporary); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return syncedFile{}, err
	}
	empty, err := fsys.Create(temporary)
	if err != nil {
		return syncedFile{}, err
	}
	err = errors.Join(empty.Close(), l.update(temporary, 0, h))
	if err == nil {
		err = fsys.Rename(temporary, path)
	}
	if err != nil {
		_ = fsys.Remove(temporary) // the next attempt or Close tries again
		return syncedFile{}, err
	}
	if err := fsys.SyncDir(l.opts.Dir); err != nil {
		return syncedFile{}, err
	}
	return openSynced(fsys, path)
}

// update fills the chunks from the given one on with zeros, and then writes h. It has a handle of its own, so that it
// cannot take the report of a failed write from a round.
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
		}
		if err := file.write(zeros, chunkStart(chunk)); err != nil {
			return err
		}
	}
	return writeHeaders(file, h)
}

// writeHeaders writes one copy after the other, so that a power cut can tear only one.
func writeHeaders(file syncedFile, h header) error {
	block := h.encode()
	for i := range int64(headerCount) {
		if err := file.write(block, i*blockSize); err != nil {
			return err
		}
	}
	return nil
}

// addChunks extends the free space to a total of n chunks. l.mu must be held.
func (l *Log) addChunks(n int) {
	for chunk := len(l.newest); chunk < n; chunk++ {
		l.newest, l.free = append(l.newest, 0), append(l.free, chunk)
	}
}

// grow reports whether the file has become larger.
func (l *Log) grow() bool {
	l.mu.Lock()
	h, path, from := l.header, l.path, l.chunks
	l.mu.Unlock()
	h.chunks = min(from+min(from, growChunks), l.maxChunks)
	if !l.hasRoom(h.chunks) || l.update(path, from, h) != nil { // a pass follows, which notices a failing disk
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.chunks = h.chunks
	l.addChunks(h.chunks)
	return true
}

func (l *Log) closeFile() {
	if l.file.File != nil {
		_ = l.file.Close() // every write was durable or has been reported
		l.file = syncedFile{}
	}
}
