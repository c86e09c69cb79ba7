package commitlog

import (
	"slices"
	"sync"
	"time"

	"gregor/internal/invariants"
)

// maxInFlight bounds the frames that are being written, or wait for an earlier one to be written.
const maxInFlight = 8

// writes is the state of the frames in memory. Their writes may end in any order, but results are reported in the order
// of the frames. So a crash can leave holes only among frames that were not acknowledged.
type writes struct {
	pending  []*frame
	inFlight []*frame
	queued   int64 // the bytes of both

	// added and reported count the frames. lastVoid is the count after the newest frame with void entries.
	added, reported, lastVoid uint64

	reporting bool // a goroutine is reporting results
	reading   bool // reread keeps writes from starting
	waiters   int  // in Log.await

	// progress is the sequence number that recordProgress is about to record, or 0.
	progress uint64

	frames sync.Pool
	// snapshot is what reread has found, kept until the next pass because logs tend to fail together.
	snapshot *Contents
}

func (l *Log) runWriter() {
	for {
		select {
		case <-l.stop:
			return
		case <-l.wakeWriter:
			l.mu.Lock()
			for l.mayStart() {
				l.writeNext()
			}
			l.mu.Unlock()
		}
	}
}

// mayStart reports whether the oldest pending frame is to be written now. If not, the next append or the end of a
// write asks again. l.mu must be held.
func (l *Log) mayStart() bool {
	switch {
	case len(l.pending) == 0 || len(l.inFlight) == maxInFlight || l.reading || l.closed:
		return false
	case len(l.inFlight) == 0 || len(l.pending) > 1:
		return true
	}
	return l.disk.worthOverlapping(len(l.pending[0].data), len(l.inFlight))
}

// startWriter wakes a writer if a frame may start. l.mu must be held.
func (l *Log) startWriter() {
	if l.mayStart() {
		signal(l.wakeWriter)
	}
}

// writeNext writes the oldest pending frame, and reports the results that are due. l.mu is held, and released for both.
func (l *Log) writeNext() {
	f := l.pending[0]
	l.pending = slices.Delete(l.pending, 0, 1)
	position := framePosition{sequence: l.next, durableBelow: l.durableBelow()}
	ahead := l.runningWrites()
	at, placed := l.placeFrame(f)
	l.inFlight = append(l.inFlight, f)
	if placed {
		if invariants.Enabled {
			l.assertPlaced(f, position, at)
		}
		file, id, start := l.takeHandle(), l.id, time.Now()
		l.disk.noteStart(start)
		l.startWriter()
		l.mu.Unlock()
		err := file.write(sealFrame(f.data, id, position), at)
		took := time.Since(start)
		l.opts.Wrote(Write{Partitions: len(f.receipts), Bytes: len(f.data), Took: took, Err: err})
		l.mu.Lock()
		l.idle = append(l.idle, file)
		if f.durable = err == nil; f.durable {
			l.disk.noteWrite(len(f.data), ahead, took)
		} else {
			l.fail(err)
		}
	}
	f.done = true
	l.report()
}

// placeFrame gives a frame its sequence number and its position in the file, if there is room. l.mu must be held.
func (l *Log) placeFrame(f *frame) (at int64, placed bool) {
	size := wholeBlocks(len(f.data))
	if at, placed = l.place(size, len(f.voided) > 0); placed {
		f.sequence = l.next
		l.next++
		l.stats.Writes++
		l.stats.Bytes += uint64(size)
	} else {
		l.stats.Bypassed += uint64(len(f.receipts))
	}
	for i := range f.receipts {
		p := f.receipts[i].partition
		p.newest = max(p.newest, f.sequence) // even a write that fails may reach the disk
		if p.frame == f {
			p.frame = nil
		}
	}
	return at, placed
}

// durableBelow returns the sequence number of the oldest frame that is not known to be durable. l.mu must be held.
func (l *Log) durableBelow() uint64 {
	for _, f := range l.inFlight {
		if f.sequence != 0 && !f.durable {
			return f.sequence
		}
	}
	return l.next
}

// runningWrites returns the frames in flight whose writes have not ended. l.mu must be held.
func (l *Log) runningWrites() (n load) {
	for _, f := range l.inFlight {
		if !f.done {
			n.writes++
			n.bytes += len(f.data)
		}
	}
	return n
}

// report tells the owners the results of the oldest frames in flight, as far as those are done. If another goroutine is
// at it, that one goes on to them. l.mu is held, and released for the calls.
func (l *Log) report() {
	if l.reporting {
		return
	}
	l.reporting = true
	for len(l.inFlight) > 0 && l.inFlight[0].done {
		f := l.inFlight[0]
		if f.sequence != 0 && !f.durable {
			l.holed = true
		}
		durable := f.durable && !l.holed // a replay ends at the first hole
		l.mu.Unlock()
		for i := range f.receipts {
			f.receipts[i].owner.Committed(f.receipts[i].Receipt, durable)
		}
		for i := range f.receipts {
			f.receipts[i].owner.Announce()
		}
		l.mu.Lock()
		if durable {
			l.noteDurable(f)
		}
		l.inFlight = slices.Delete(l.inFlight, 0, 1)
		if invariants.Enabled {
			l.assertReported(f)
		}
		if l.isBelowTail(f) {
			l.freeChunks()
			signal(l.wakeKeeper)
		}
		l.releaseFrame(f)
	}
	l.reporting = false
	if l.waiters > 0 {
		l.changed.Broadcast()
	}
}

// noteDurable takes note of a frame that a replay will find. l.mu must be held.
func (l *Log) noteDurable(f *frame) {
	l.noteProgress(f.sequence + 1)
	for _, p := range f.voided {
		if p.newest < f.sequence { // otherwise it has a new entry in flight
			p.newest = 0
		}
	}
}

func (l *Log) noneInFlight() bool { return len(l.inFlight) == 0 }

// reread returns the entries of one partition from the file. No write runs meanwhile, which would look like damage.
func (l *Log) reread(p *Partition) ([]Entry, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.startWriter()
	l.await(func() bool { return l.closed || !l.reading && p.frame == nil })
	if l.closed {
		return nil, errClosed
	}
	if l.snapshot != nil && p.newest < l.snapshot.next {
		return l.snapshot.Entries[p.name], nil
	}
	l.reading = true
	l.await(l.noneInFlight)
	l.mu.Unlock()
	found, err := Read(l.opts.FS, l.opts.Dir)
	l.mu.Lock()
	l.snapshot, l.reading = found, false
	l.changed.Broadcast()
	l.startWriter()
	if err != nil {
		return nil, err
	}
	return found.Entries[p.name], nil
}
