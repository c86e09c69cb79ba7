package keyindex

import (
	"crypto/sha256"
	"fmt"
	"math"

	"gregor/internal/invariants"
	"gregor/log/batch"
)

// limits are the sizes of chunks.
type limits struct {
	minBytes   int64 // of the active segment, before a chunk is built for them
	maxBytes   int64 // of the segment; the last batch may exceed it
	maxEntries int
}

func defaultLimits() limits {
	minBytes := invariants.Threshold[int64]("key-index", 512<<10, 2<<10)
	return limits{minBytes: minBytes, maxBytes: 64 << 20, maxEntries: maxEntries}
}

// builder makes chunks, and keeps its buffers from one to the next.
type builder struct {
	limits
	source  source
	records batch.Reader
	entries []uint64
	encoded []byte
}

// build makes the chunk that begins where s says, and returns its bytes, which are valid until the next call.
func (b *builder) build(s *chunk) ([]byte, error) {
	defer b.records.Release()
	b.entries = b.entries[:0]
	digest := sha256.New()
	for s.End < b.source.end && !s.Full {
		stored, entry, err := b.source.batchAt(s.End)
		if err != nil {
			return nil, err
		}
		if entry.LastOffset < s.To {
			return nil, fmt.Errorf("the batch at byte %d ends at offset %d, out of order", s.End, entry.LastOffset)
		}
		if before := len(b.entries); !b.add(s, stored, entry.LastOffset) {
			b.entries, s.Full = b.entries[:before], true
			if s.End > s.Pos {
				break // the batch gets another try at the beginning of the next chunk
			}
			s.Opaque = true
		}
		digest.Write(stored[:identitySize])
		s.To, s.End = entry.LastOffset+1, s.End+int64(entry.Size)
		s.Full = s.Full || s.End-s.Pos >= b.maxBytes
	}
	s.Entries, s.Digest = uint32(len(b.entries)), [sha256.Size]byte(digest.Sum(nil))
	b.encoded = s.encode(b.encoded, b.entries)
	return b.encoded, nil
}

// add adds the keys of the chunk's next batch, and reports whether all could be decoded and fit. Aborted records are
// added too, because the reader hides them.
func (b *builder) add(s *chunk, stored []byte, last int64) bool {
	if b.records.Reset(stored, batch.DefaultMaxDecompressed) != nil {
		return false
	}
	if header := b.records.Header(); header.Magic == 2 && header.Control() {
		return true
	}
	var record batch.Record
	for next := s.To; b.records.Next(&record); next = record.Offset + 1 {
		if record.Offset < next || record.Offset > last || record.Offset-s.From > math.MaxUint32 {
			return false
		}
		if record.Key == nil {
			continue
		}
		if len(b.entries) == cap(b.entries) { // append would overshoot the limit
			b.entries = append(make([]uint64, 0, min(max(4*len(b.entries), 1024), b.maxEntries)), b.entries...)
		}
		if len(b.entries) >= b.maxEntries {
			return false
		}
		b.entries = append(b.entries, uint64(hashOf(record.Key))<<32|uint64(record.Offset-s.From))
	}
	return b.records.Err() == nil
}

// release frees the buffers.
func (b *builder) release() { b.entries, b.encoded, b.source.buffer = nil, nil, nil }
