package commitlog

import "gregor/internal/invariants"

// maxPending bounds the frames that wait for their write, and so the memory.
const maxPending = 64

// frame is one write.
type frame struct {
	data     []byte
	receipts []receipt
	voided   []*Partition

	// The rest is set from the start of the write on.
	sequence uint64 // 0 if the file had no room
	done     bool
	durable  bool
}

type receipt struct {
	partition *Partition
	owner     Owner
	Receipt
}

// frameWithRoom returns the frame for an append of the given size, or nil if too many are waiting. l.mu must be held.
func (l *Log) frameWithRoom(size int) *frame {
	n := len(l.pending)
	if n > 0 {
		if last := l.pending[n-1]; len(last.voided) == 0 && len(last.data)+size <= chunkSize {
			return last
		}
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
	l.added++
	l.queued += frameHeaderSize
	return f
}

// releaseFrame keeps the memory of a frame whose result has been reported. l.mu must be held.
func (l *Log) releaseFrame(f *frame) {
	l.reported++
	l.queued -= int64(len(f.data))
	clear(f.receipts)
	*f = frame{data: f.data, receipts: f.receipts[:0]}
	l.frames.Put(f)
	if invariants.Enabled {
		l.assertQueue()
	}
}

// extend makes data, which continues f.data, the contents of a pending frame. l.mu must be held.
func (l *Log) extend(f *frame, data []byte) {
	l.queued += int64(len(data) - len(f.data))
	f.data = data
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
		l.extend(f, appendPrefix(f.data, kindVoid, p.name))
		f.voided = append(f.voided, p)
	}
	l.lastVoid = l.added
}
