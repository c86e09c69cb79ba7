package commitlog

import (
	"bytes"
	"slices"

	"gregor/log/diskturn"
)

// A frame stays readable after it is freed, until a later one happens to take its place. So the first checkpoint after
// a deletion is followed by an erasure, which overwrites all blocks that hold no frame that counts. Only blocks below
// the tail of both headers are written, like those of a chunk that is used again, so a crash at any point changes
// nothing for a replay. A block is erased once for each time that it was written, and an idle file is left alone.

// erasure is the state of the erasures. Guarded by Log.mu.
type erasure struct {
	// erasureWanted is set by a deletion. Its records can be in the frames that Log.added had counted at wantedAt.
	erasureWanted bool
	wantedAt      uint64
	// eraseBelow is the sequence number below which all frames have to be freed before the erasure starts, or 0.
	eraseBelow uint64
	// The erasure goes round the file from nextToErase on, so that new deletions keep it from no chunk.
	nextToErase, leftToErase int
	// erasing is the chunk that is being overwritten, or noChunk. It takes no frames.
	erasing int
}

// chunkFill says which bytes of a chunk are to be erased: those from live to written. Both are whole blocks.
type chunkFill struct {
	live    int // the end of the frames since the chunk was last free
	written int // only zeros follow
}

// RequestErasure says that records of the partition have been deleted. Their bytes leave the file after the next call
// of BeginErasure, which Options.InUse asks for.
func (p *Partition) RequestErasure() {
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	p.log.requestErasure()
}

// requestErasure needs l.mu.
func (l *Log) requestErasure() {
	if l.path == "" {
		return
	}
	l.erasureWanted, l.wantedAt = true, l.added
	l.opts.InUse()
}

// ErasureWanted reports whether a deletion waits for BeginErasure.
func (l *Log) ErasureWanted() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.erasureWanted
}

// BeginErasure has everything that is in the file now overwritten once it is freed, if records have been deleted. The
// caller follows it with Drain.
func (l *Log) BeginErasure() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.erasureWanted {
		return
	}
	l.erasureWanted = l.reported < l.wantedAt // such a frame may not have its place yet
	// Without new frames in it, the chunk that is being filled can be freed too.
	l.eraseBelow, l.head = l.next, noChunk
	l.freeChunks()
}

// startErasure wakes the eraser if the frames that it has waited for are freed. l.mu must be held.
func (l *Log) startErasure() {
	isOld := func(newest uint64) bool { return newest != 0 && newest < l.eraseBelow }
	if l.eraseBelow == 0 || slices.ContainsFunc(l.newest, isOld) {
		return
	}
	l.eraseBelow, l.leftToErase = 0, len(l.newest)
	signal(l.wakeEraser)
}

func (l *Log) runEraser() {
	for {
		select {
		case <-l.stop:
			return
		case <-l.wakeEraser:
			l.eraseChunks()
		}
	}
}

func (l *Log) eraseChunks() {
	var zeros []byte
	for size := l.findErasable(); size > 0; size = l.findErasable() {
		if zeros == nil {
			zeros = aligned(chunkSize)
		}
		// The chunk is only claimed within the turn, so that no frame lacks room while the eraser waits.
		l.opts.Disk.Do(diskturn.Compaction, int64(size), func(int64) { l.eraseNext(zeros) })
	}
}

// findErasable moves on to the next chunk with something to erase. It returns the number of those bytes, or 0.
func (l *Log) findErasable() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.mayErase() {
		if fill := l.fills[l.nextToErase]; fill.written > fill.live {
			return fill.written - fill.live
		}
		l.passChunk()
	}
	return 0
}

// mayErase is false for a file that is given up, because its removal does the same. l.mu must be held.
func (l *Log) mayErase() bool { return l.leftToErase > 0 && !l.retiring && !l.closed }

// passChunk needs l.mu.
func (l *Log) passChunk() {
	l.nextToErase = (l.nextToErase + 1) % len(l.fills)
	l.leftToErase--
}

// eraseNext overwrites the dead part of the next chunk with zeros.
func (l *Log) eraseNext(zeros []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.mayErase() {
		return
	}
	chunk, path := l.nextToErase, l.path
	fill := l.fills[chunk]
	l.passChunk()
	if fill.written <= fill.live {
		return
	}
	if chunk == l.head {
		l.head = noChunk // its next frame would race with the zeros
	}
	l.erasing = chunk
	l.mu.Unlock()
	err := l.overwrite(path, zeros[:fill.written-fill.live], chunkStart(chunk)+int64(fill.live))
	l.mu.Lock()
	l.erasing = noChunk
	l.changed.Broadcast()
	if err != nil {
		l.fail(err)
		return
	}
	l.fills[chunk].written = fill.live
}

// overwrite has a handle of its own, so that it cannot take the report of a failed write from a frame.
func (l *Log) overwrite(path string, b []byte, at int64) error {
	file, err := openSynced(l.opts.FS, path)
	if err != nil {
		return err
	}
	defer file.Close()
	return file.write(b, at)
}

// writtenBytes returns the end of the last block of a chunk that is not all zeros.
func writtenBytes(chunk []byte) int {
	var zeros [blockSize]byte
	end := wholeBlocks(len(chunk))
	for end > 0 && bytes.Equal(chunk[end-blockSize:min(end, len(chunk))], zeros[:]) {
		end -= blockSize
	}
	return end
}
