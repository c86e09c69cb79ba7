package log

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"

	"gregor/log/producer"
)

// Layout of a .txnindex entry, Kafka's AbortedTxn version 0, big-endian: an int16 version, then as int64 the producer
// id, the first offset, the marker's offset and the last stable offset. Frozen: this is on disk.
const (
	txnVersion   = 0
	txnIDPos     = 2
	txnFirstPos  = 10
	txnLastPos   = 18
	txnStablePos = 26
	txnEntrySize = 34
)

// AbortedTxn is an aborted transaction in one partition.
type AbortedTxn struct {
	ProducerID  int64
	FirstOffset int64 // of the transaction's first batch
	LastOffset  int64 // of the marker
	// LastStableOffset is the last stable offset after the marker was replicated. All below it was decided by then.
	LastStableOffset int64
}

var errTxnEntry = errors.New("not an aborted transaction")

func decodeAborted(b []byte) (AbortedTxn, error) {
	if len(b) < txnEntrySize {
		return AbortedTxn{}, fmt.Errorf("%w: %d bytes, an entry has %d", errTxnEntry, len(b), txnEntrySize)
	}
	if v := binary.BigEndian.Uint16(b); v != txnVersion {
		return AbortedTxn{}, fmt.Errorf("%w: version %d, known is %d", errTxnEntry, v, txnVersion)
	}
	a := AbortedTxn{
		ProducerID:       int64(binary.BigEndian.Uint64(b[txnIDPos:])),
		FirstOffset:      int64(binary.BigEndian.Uint64(b[txnFirstPos:])),
		LastOffset:       int64(binary.BigEndian.Uint64(b[txnLastPos:])),
		LastStableOffset: int64(binary.BigEndian.Uint64(b[txnStablePos:])),
	}
	if a.ProducerID < 0 || a.FirstOffset < 0 || a.FirstOffset >= a.LastOffset || a.LastStableOffset < 0 || a.LastStableOffset > a.LastOffset+1 {
		return AbortedTxn{}, fmt.Errorf("%w: %+v", errTxnEntry, a)
	}
	return a, nil
}

func decodeAllAborted(entries []byte) (all []AbortedTxn, err error) {
	for b := range slices.Chunk(entries, txnEntrySize) {
		a, err := decodeAborted(b)
		if err != nil {
			return nil, err
		}
		all = append(all, a)
	}
	return all, nil
}

func appendAborted(b []byte, a AbortedTxn) []byte {
	b = binary.BigEndian.AppendUint16(b, txnVersion)
	for _, v := range []int64{a.ProducerID, a.FirstOffset, a.LastOffset, a.LastStableOffset} {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	return b
}

func abortedTxn(c *producer.Completed) AbortedTxn {
	return AbortedTxn{c.ProducerID, c.FirstOffset, c.LastOffset, c.LastStableOffset}
}

// unproven is the value of segment.proven until the transaction index has been compared with the log.
const unproven = math.MaxInt64

// addAborted indexes an aborted transaction. Log.mu must be held, unless the segment is not shared yet.
func (s *segment) addAborted(c *producer.Completed) {
	var b [txnEntrySize]byte
	s.aborted.add(appendAborted(b[:0], abortedTxn(c)))
}

// writeAborted writes the new entries to the file, and keeps them in memory too. A failed write is retried with the
// next entry and when the segment is sealed. Log.mu must be held.
func (s *segment) writeAborted() {
	x, w := &s.aborted, &s.writer
	t := x.tail.Load()
	n := int(t.n.Load())
	from := max(w.abortedInFile, t.before)
	if x.write(from, t.b[(from-t.before)*x.width:n*x.width]) == nil {
		w.abortedInFile = t.before + n
	}
}

// readAborted loads the file's leading valid entries for markers below the given offset. exact reports whether the file
// holds nothing else.
func (s *segment) readAborted(below int64) (exact bool, err error) {
	last := int64(-1)
	err = s.aborted.readFile(false, false, func(b []byte, _ bool) bool {
		a, err := decodeAborted(b)
		ok := err == nil && a.LastOffset > last && a.LastOffset >= s.base && a.LastOffset < below
		last = a.LastOffset
		return ok
	})
	if err != nil {
		return false, err
	}
	info, err := s.log.fs.Stat(s.path(txnExt))
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	return info.Size() == int64(s.aborted.entries()*txnEntrySize), nil
}

// abortedBetween appends to out the transactions that overlap [from, to), in the order of their markers. done reports
// that no later marker can end such a transaction.
func (s *segment) abortedBetween(from, to int64, out []AbortedTxn) (_ []AbortedTxn, done bool, err error) {
	x, n := &s.aborted, len(out)
	for {
		t := x.tail.Load()
		out, done, err = x.between(t, from, to, out[:n])
		// If the tail was replaced, the file may have changed during the read.
		if x.tail.Load() == t {
			return out, done, err
		}
	}
}

func (x *segmentIndex) between(t *indexTail, from, to int64, out []AbortedTxn) (_ []AbortedTxn, done bool, err error) {
	if t.before == 0 && t.n.Load() == 0 {
		return out, false, nil
	}
	at, err := x.floor(from - 1)
	if err != nil {
		return out, false, err
	}
	var damaged error
	err = x.visit(t, at.number+1, func(b []byte) bool {
		a, err := decodeAborted(b)
		if err != nil {
			damaged = fmt.Errorf("%s: %w; restart the broker, which rebuilds the file", x.seg.path(x.ext), err)
			return false
		}
		if a.FirstOffset < to {
			out = append(out, a)
		}
		done = a.LastStableOffset >= to
		return !done
	})
	return out, done, cmp.Or(err, damaged)
}

// visit calls f for the entries of t from number from on, until f returns false.
func (x *segmentIndex) visit(t *indexTail, from int, f func(entry []byte) bool) error {
	n := int(t.n.Load())
	if from < t.before {
		file, err := x.seg.log.handles.acquire(&x.file, x.seg, x.ext)
		if err != nil {
			return err
		}
		defer x.seg.log.handles.release(&x.file)
		seen, err := x.count(file, from, t.before, func(b []byte, _ bool) bool { return f(b) })
		if err != nil || seen < t.before {
			return err
		}
		from = t.before
	}
	for b := t.b[(from-t.before)*x.width : n*x.width]; len(b) > 0; b = b[x.width:] {
		if !f(b[:x.width]) {
			return nil
		}
	}
	return nil
}

// sameAborted reports whether the file holds exactly b from entry number at on.
func (s *segment) sameAborted(at int, b []byte) (bool, error) {
	f, err := s.log.openRead(s.name(txnExt))
	if err != nil {
		return false, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil || size != int64(at*txnEntrySize+len(b)) {
		return false, err
	}
	have := make([]byte, len(b))
	if _, err := f.ReadAt(have, int64(at*txnEntrySize)); err != nil && !(errors.Is(err, io.EOF) && len(b) == 0) {
		return false, noEOF(err)
	}
	return string(have) == string(b), nil
}
