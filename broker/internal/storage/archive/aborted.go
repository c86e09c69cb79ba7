package archive

import (
	"bytes"
	"encoding/binary"

	"gregor/log"
	"gregor/log/batch"
	"gregor/log/vfs"
)

// abortedEntry is an entry of Kafka's transaction index.
type abortedEntry struct {
	Version                                               int16
	ProducerID, FirstOffset, LastOffset, LastStableOffset int64
}

func encodeAborted(aborted []log.AbortedTxn) ([]byte, error) {
	entries := make([]abortedEntry, len(aborted))
	for i, a := range aborted {
		entries[i] = abortedEntry{0, a.ProducerID, a.FirstOffset, a.LastOffset, a.LastStableOffset}
	}
	return binary.Append(nil, binary.BigEndian, entries)
}

// abortedSet has the aborted transactions of each producer, the oldest first.
type abortedSet map[int64][]abortedEntry

// readAborted fails unless the file is as it was written: with an entry less, aborted records would be read.
func (s *Segment) readAborted() (abortedSet, error) {
	if s.Aborted == 0 {
		return nil, nil
	}
	name, size := s.path(abortedExt), s.Aborted*binary.Size(abortedEntry{})
	b, err := vfs.ReadFile(s.fs, name, int64(size))
	if err != nil {
		return nil, err
	}
	if len(b) != size || len(b) < s.Aborted || checksum(0, b) != s.AbortedChecksum {
		return nil, damaged(name, "it does not have the %d aborted transactions that were archived", s.Aborted)
	}
	entries := make([]abortedEntry, s.Aborted)
	if err := binary.Read(bytes.NewReader(b), binary.BigEndian, entries); err != nil {
		return nil, &DamageError{name, err}
	}
	set := abortedSet{}
	for _, e := range entries {
		set[e.ProducerID] = append(set[e.ProducerID], e)
	}
	return set, nil
}

// contains reports whether a batch was aborted. It must be asked in the order of the offsets.
func (set abortedSet) contains(h *batch.Header) bool {
	list := set[h.ProducerID]
	if len(list) == 0 || !h.Transactional() {
		return false
	}
	for len(list) > 0 && list[0].LastOffset < h.BaseOffset {
		list = list[1:]
	}
	set[h.ProducerID] = list
	return len(list) > 0 && list[0].FirstOffset <= h.BaseOffset
}
