package commitlog

import (
	"sync"
	"time"
)

// maxPending bounds the frames that wait for a round, and so the memory.
const maxPending = 64

// rounds is the state of the writes. One round runs at a time, so only the last frame can be torn.
type rounds struct {
	pending    []*frame
	spare      []*frame // memory for pending
	voidWanted bool
	writing    bool
	waiters    int // in Log.await

	roundsBegun, roundsEnded uint64
	// progress is the sequence number that recordProgress is about to record, or 0.
	progress uint64

	frames sync.Pool
	// snapshot is what reread has found, kept until the next pass because logs tend to fail together.
	snapshot *Contents
}

// frame is one write.
type frame struct {
	data     []byte
	receipts []receipt
	voided   []*Partition
}

type receipt struct {
	partition *Partition
	owner     Owner
	Receipt
}

// frameWithRoom returns the frame for an entry of the given size, or nil if too many are waiting. l.mu must be held.
func (l *Log) frameWithRoom(size int) *frame {
	n := len(l.pending)
	if n > 0 && len(l.pending[n-1].data)+size <= chunkSize {
		return l.pending[n-1]
	}
	if n >= maxPending {
		return nil
	}
	return l.addFrame()
}

func (l *Log) addFrame() *frame {
	f, _ := l.frames.Get().(*frame)
	if f == nil {
		f = &frame{data: aligned(chunkSize)}
	}
	f.data = f.data[:frameHeaderSize]
	l.pending = append(l.pending, f)
	return f
}

// addVoids cancels the entries of all partitions whose segments are synced, since a second request often follows the
// first. They get frames of their own, which may use the reserve. l.mu must be held.
func (l *Log) addVoids() {
	var f *frame
	for p := range l.present {
		if p.unsynced() || !p.inFile() {
			continue
		}
		if f == nil || len(f.data)+entryPrefixSize+len(p.name) > chunkSize {
			f = l.addFrame()
		}
		f.data, f.voided = appendPrefix(f.data, kindVoid, p.name), append(f.voided, p)
	}
}

func (l *Log) runWriter() {
	for {
		select {
		case <-l.stop:
			return
		case <-l.wakeWriter:
			for l.round() {
			}
		}
	}
}

// round writes the pending frames, unless another goroutine is writing. It reports whether more have come meanwhile.
func (l *Log) round() (more bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.writing || !l.hasWork() {
		return false
	}
	if l.voidWanted {
		l.addVoids()
	}
	frames := l.pending
	l.pending, l.voidWanted, l.writing = l.spare[:0], false, true
	l.roundsBegun++
	for i, f := range frames {
		l.commit(f)
		clear(f.receipts)
		f.receipts, f.voided, frames[i] = f.receipts[:0], nil, nil
		l.frames.Put(f)
	}
	l.spare = frames
	l.roundsEnded++
	l.endWriting()
	return l.hasWork()
}

func (l *Log) hasWork() bool { return !l.closed && (len(l.pending) > 0 || l.voidWanted) }

func (l *Log) endWriting() {
	if l.writing = false; l.waiters > 0 {
		l.changed.Broadcast()
	}
}

// commit writes a frame and tells its logs. l.mu is held, and released for both.
func (l *Log) commit(f *frame) {
	file, id, sequence := l.file, l.id, l.next
	at, placed := l.place(wholeBlocks(len(f.data)), len(f.voided) > 0)
	for i := range f.receipts {
		p := f.receipts[i].partition
		if placed {
			p.newest = sequence // even a write that fails may reach the disk
		}
		if p.frame == f {
			p.frame = nil
		}
	}
	if placed {
		l.next++
		l.stats.Writes++
		l.stats.Bytes += uint64(wholeBlocks(len(f.data)))
	} else {
		l.stats.Bypassed += uint64(len(f.receipts))
	}
	l.mu.Unlock()
	var err error
	if placed {
		blocks, start := sealFrame(f.data, id, sequence), time.Now()
		err = file.write(blocks, at)
		l.opts.Wrote(Write{Partitions: len(f.receipts), Took: time.Since(start), Err: err})
	}
	for i := range f.receipts {
		f.receipts[i].owner.Committed(f.receipts[i].Receipt, placed && err == nil)
	}
	for i := range f.receipts {
		f.receipts[i].owner.Announce()
	}
	l.mu.Lock()
	if err != nil {
		l.fail(err)
	} else if placed {
		l.noteProgress()
		for _, p := range f.voided {
			p.newest = 0
		}
	}
}

// reread returns the entries of one partition from the file. No round runs meanwhile, which would look like damage.
func (l *Log) reread(p *Partition) ([]Entry, error) {
	l.mu.Lock()
	if p.frame != nil {
		signal(l.wakeWriter)
	}
	l.await(func() bool { return l.closed || !l.writing && p.frame == nil })
	if l.closed {
		l.mu.Unlock()
		return nil, errClosed
	}
	found := l.snapshot
	var err error
	if found == nil || p.newest >= found.next {
		l.writing = true
		l.mu.Unlock()
		found, err = Read(l.opts.FS, l.opts.Dir)
		l.mu.Lock()
		l.snapshot = found
		l.endWriting()
		signal(l.wakeWriter)
	}
	l.mu.Unlock()
	if err != nil {
		return nil, err
	}
	return found.Entries[p.name], nil
}
