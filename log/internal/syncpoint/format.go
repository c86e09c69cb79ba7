package syncpoint

import (
	"crypto/sha256"
	"encoding/binary"
	"hash/crc32"
)

// The file is an array of slots, none of which crosses a sector. One with a wrong checksum is free. Numbers are
// big-endian.
//
//	slot        key[16] value[44] crc:32
//	partition   topicID[16] offset:64 segment:64 position:64 leaderEpoch:32
//	commit log  next:64 inUse:8
//
// A key is the start of the SHA-256 of a partition's directory name. The commit log has the empty name.
const (
	keySize   = 16
	valueSize = 44
	slotSize  = keySize + valueSize + crc32.Size

	commitLogName = ""
)

type (
	key   [keySize]byte
	value [valueSize]byte
)

func keyOf(name string) key {
	sum := sha256.Sum256([]byte(name))
	return key(sum[:])
}

func checksum(slot []byte) uint32 {
	return crc32.Checksum(slot[:keySize+valueSize], crc32.MakeTable(crc32.Castagnoli))
}

func encodeSlot(b []byte, k key, v value) {
	copy(b, k[:])
	copy(b[keySize:], v[:])
	binary.BigEndian.PutUint32(b[keySize+valueSize:], checksum(b))
}

func decodeSlot(b []byte) (k key, v value, ok bool) {
	return key(b), value(b[keySize:]), binary.BigEndian.Uint32(b[keySize+valueSize:]) == checksum(b)
}

// Point is the end of a log at a sync. The zero value promises nothing.
type Point struct {
	TopicID [16]byte
	// Offset is the log end offset, which was at Position in the segment with the base offset Segment.
	Offset, Segment, Position int64
	// LeaderEpoch is that of the last record, or -1.
	LeaderEpoch int32
}

func (p Point) encode() (v value) {
	copy(v[:], p.TopicID[:])
	binary.BigEndian.PutUint64(v[16:], uint64(p.Offset))
	binary.BigEndian.PutUint64(v[24:], uint64(p.Segment))
	binary.BigEndian.PutUint64(v[32:], uint64(p.Position))
	binary.BigEndian.PutUint32(v[40:], uint32(p.LeaderEpoch))
	return v
}

func decodePoint(v value) Point {
	return Point{
		TopicID:     [16]byte(v[:]),
		Offset:      int64(binary.BigEndian.Uint64(v[16:])),
		Segment:     int64(binary.BigEndian.Uint64(v[24:])),
		Position:    int64(binary.BigEndian.Uint64(v[32:])),
		LeaderEpoch: int32(binary.BigEndian.Uint32(v[40:])),
	}
}

// CommitLog is the state of a directory's commit log. The zero value promises nothing.
type CommitLog struct {
	// InUse says that the file exists, and that the frames below the sequence number Next were durable. Otherwise Next
	// is where the next file begins.
	InUse bool
	Next  uint64
}

func (c CommitLog) encode() (v value) {
	binary.BigEndian.PutUint64(v[:], c.Next)
	if c.InUse {
		v[8] = 1
	}
	return v
}

func decodeCommitLog(v value) CommitLog {
	return CommitLog{Next: binary.BigEndian.Uint64(v[:]), InUse: v[8] == 1}
}
