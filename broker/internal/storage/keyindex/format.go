package keyindex

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"math/bits"
	"slices"
)

// A chunk is stored as follows, in big-endian order:
//
//	header     its fields and their checksum
//	directory  for each bucket: its first entry, its number of entries, and a checksum; 4 bytes each
//	entries    by bucket, and within it by offset: the key's hash and the offset less header.From; 4 bytes each
const (
	version    = 0x474b4931 // "GKI1"
	headerSize = 4 + 4*8 + sha256.Size + 4 + 2 + 4
	slotSize   = 12
	entrySize  = 8

	// maxEntries bounds the memory for building a chunk, and for reading one of its buckets.
	maxEntries = 1 << 20
	// bucketEntries is the most entries that a bucket has on average.
	bucketEntries = 256
)

var errDamaged = errors.New("the key index is damaged")

// header describes a chunk.
type header struct {
	Version  uint32
	From, To int64 // offsets; To is the first after the chunk
	Pos, End int64 // the same as positions in the segment
	Digest   [sha256.Size]byte
	Entries  uint32
	Full     bool // it has reached a limit, and is never built again as part of a longer one
	// Opaque is set if the chunk is a batch that could not be indexed. A search has to read it.
	Opaque bool
}

func checksum(seed uint32, b []byte) uint32 {
	return crc32.Update(seed, crc32.MakeTable(crc32.Castagnoli), b)
}

// hashOf is stored, so it must never change. The multiplication spreads similar keys over the top bits.
func hashOf(key []byte) uint32 { return checksum(0, key) * 0x9e3779b1 }

// bucketBits returns how many of a hash's top bits choose its bucket.
func (h *header) bucketBits() int { return bits.Len32((max(h.Entries, 1) - 1) / bucketEntries) }

func (h *header) entriesPos() int64 { return headerSize + slotSize<<h.bucketBits() }

// size returns the bytes of the whole chunk in the index file.
func (h *header) size() int64 { return h.entriesPos() + int64(h.Entries)*entrySize }

// encode returns the header's bytes and the checksum at their end.
func (h *header) encode() ([]byte, uint32) {
	b, _ := binary.Append(make([]byte, 0, headerSize), binary.BigEndian, h) // all fields have a fixed size
	sum := checksum(0, b)
	return binary.BigEndian.AppendUint32(b, sum), sum
}

// readChunk reads the header of the chunk at a position of an index file.
func readChunk(file io.ReaderAt, at int64) (*chunk, error) {
	b := make([]byte, headerSize)
	if err := readFull(file, b, at); err != nil {
		return nil, err
	}
	s := &chunk{at: at, sum: binary.BigEndian.Uint32(b[headerSize-4:])}
	_, err := binary.Decode(b, binary.BigEndian, &s.header)
	if err != nil || s.sum != checksum(0, b[:headerSize-4]) || s.Version != version || s.Entries > maxEntries ||
		s.From < 0 || s.To <= s.From || s.Pos < 0 || s.End <= s.Pos {
		return nil, errDamaged
	}
	return s, nil
}

// readFull reports a file that is too short as errDamaged.
func readFull(file io.ReaderAt, b []byte, at int64) error {
	switch n, err := file.ReadAt(b, at); {
	case n == len(b):
		return nil
	case errors.Is(err, io.EOF):
		return errDamaged
	default:
		return err
	}
}

// chunk is a header with its place in the index file. It does not change.
type chunk struct {
	header
	at  int64
	sum uint32 // of the header
}

// bucketSum ties a bucket to its chunk and its number, so that bytes from another place or time do not pass.
func (s *chunk) bucketSum(bucket uint32, slot, entries []byte) uint32 {
	return checksum(checksum(s.sum+bucket, slot[:8]), entries)
}

// encode returns the whole chunk and sets s.sum. Each entry is a hash above a relative offset. It reuses buffer.
func (s *chunk) encode(buffer []byte, entries []uint64) []byte {
	out := slices.Grow(buffer[:0], int(s.size()))[:s.size()]
	var head []byte
	head, s.sum = s.header.encode()
	copy(out, head)

	shift := 64 - s.bucketBits()
	next := make([]uint32, 1<<s.bucketBits()) // for each bucket, where its next entry goes
	for _, e := range entries {
		next[e>>shift]++
	}
	total := uint32(0)
	for bucket, n := range next {
		next[bucket], total = total, total+n
	}
	stored := out[s.entriesPos():]
	for _, e := range entries {
		binary.BigEndian.PutUint64(stored[next[e>>shift]*entrySize:], e)
		next[e>>shift]++
	}
	first := uint32(0)
	for bucket, end := range next {
		slot := out[headerSize+bucket*slotSize:]
		binary.BigEndian.PutUint32(slot, first)
		binary.BigEndian.PutUint32(slot[4:], end-first)
		binary.BigEndian.PutUint32(slot[8:], s.bucketSum(uint32(bucket), slot, stored[first*entrySize:end*entrySize]))
		first = end
	}
	return out
}

// readBucket returns the checked entries among which those with the hash are.
func (s *chunk) readBucket(file io.ReaderAt, hash uint32) ([]byte, error) {
	bucket := hash >> (32 - s.bucketBits())
	slot := make([]byte, slotSize)
	if err := readFull(file, slot, s.at+headerSize+int64(bucket)*slotSize); err != nil {
		return nil, err
	}
	first, n := int64(binary.BigEndian.Uint32(slot)), int64(binary.BigEndian.Uint32(slot[4:]))
	if first+n > int64(s.Entries) {
		return nil, errDamaged
	}
	entries := make([]byte, n*entrySize)
	if err := readFull(file, entries, s.at+s.entriesPos()+first*entrySize); err != nil {
		return nil, err
	}
	if s.bucketSum(bucket, slot, entries) != binary.BigEndian.Uint32(slot[8:]) {
		return nil, errDamaged
	}
	return entries, nil
}
