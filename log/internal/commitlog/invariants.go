package commitlog

import "gregor/internal/invariants"

// The functions in this file run only behind invariants.Enabled, and with Log.mu held.

// assertChunkFree precedes the reuse of a chunk.
func (l *Log) assertChunkFree(chunk int) {
	if l.newest[chunk] != 0 {
		invariants.Failf("commit log %s: chunk %d is reused while it has frame %d, and the tail is %d",
			l.path, chunk, l.newest[chunk], l.tail)
	}
}

// assertPlaced precedes the write of f, the newest frame in flight, at byte at.
func (l *Log) assertPlaced(f *frame, position framePosition, at int64) {
	end := at + int64(wholeBlocks(len(f.data)))
	switch {
	case at%blockSize != 0 || at < chunkStart(l.head) || end > chunkStart(l.head+1):
		invariants.Failf("commit log %s: a frame at the bytes %d to %d is not in whole blocks of chunk %d",
			l.path, at, end, l.head)
	case l.head == l.erasing:
		invariants.Failf("commit log %s: frame %d is written to chunk %d, which is being erased", l.path, f.sequence, l.head)
	case f.sequence != position.sequence || f.sequence < l.tail:
		invariants.Failf("commit log %s: frame %d is written as %d, and the tail is %d",
			l.path, f.sequence, position.sequence, l.tail)
	case position.sequence-position.durableBelow >= maxInFlight:
		invariants.Failf("commit log %s: frame %d begins while frame %d is not durable",
			l.path, position.sequence, position.durableBelow)
	}
}

// assertReported follows the report of f, which has left the frames in flight.
func (l *Log) assertReported(f *frame) {
	for _, later := range l.inFlight {
		if later.sequence != 0 && later.sequence <= f.sequence {
			invariants.Failf("commit log %s: frame %d is reported before frame %d", l.path, f.sequence, later.sequence)
		}
	}
}

// assertQueue follows the release of a frame.
func (l *Log) assertQueue() {
	frames := len(l.pending) + len(l.inFlight)
	if l.added-l.reported != uint64(frames) {
		invariants.Failf("commit log %s: %d frames were added and %d reported, but %d are left",
			l.path, l.added, l.reported, frames)
	}
	if l.queued < 0 || (frames == 0 && l.queued != 0) {
		invariants.Failf("commit log %s: %d frames have %d bytes", l.path, frames, l.queued)
	}
}

// assertBypassing follows the end of a wait for the segments.
func (p *Partition) assertBypassing() {
	if p.bypassing < 0 || p.bypassing > p.log.bypassing {
		invariants.Failf("commit log %s: %d bytes of %s wait for a sync, and %d of all partitions",
			p.log.path, p.bypassing, p.name, p.log.bypassing)
	}
}

// assertNamed precedes a new entry. A deletion finds the entries of a partition only by its name.
func (p *Partition) assertNamed() {
	if p.log.partitions[p.name] != p {
		invariants.Failf("commit log %s: %s takes an entry, but its name does not lead to it", p.log.path, p.name)
	}
}

// assertContinues precedes a new entry. A replay cannot put back records that were truncated in between.
func (p *Partition) assertContinues(at Place) {
	if p.unsynced() && at.End <= p.end {
		invariants.Failf("commit log %s: an entry of %s that ends at offset %d follows one that ends at %d",
			p.log.path, p.name, at.End, p.end)
	}
}

// assertFreeable precedes giving up the frames below tail. The evidence is that the segments have their records.
func (l *Log) assertFreeable(tail uint64) {
	if tail < l.tail || tail > l.next {
		invariants.Failf("commit log %s: the tail moves from %d to %d, and the next frame is %d",
			l.path, l.tail, tail, l.next)
	}
	for p := range l.present {
		if p.unsynced() && p.first < tail {
			invariants.Failf("commit log %s: the frames below %d are freed, but %s needs them from %d on",
				l.path, tail, p.name, p.first)
		}
	}
}

// assertRemovable precedes the removal of the file.
func (l *Log) assertRemovable() {
	if needed, writes := len(l.unsynced()), l.runningWrites().writes; needed > 0 || writes > 0 {
		invariants.Failf("commit log %s is removed with records of %d partitions and during %d writes",
			l.path, needed, writes)
	}
}
