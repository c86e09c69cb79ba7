package commitlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"unsafe"
)

// The file has two copies of a header, each in a block of its own, and then chunks. A chunk is filled with frames from
// its start, and is used again as a whole. Numbers are big-endian.
//
//	header   magic[8] version:32 id[16] tail:64 chunks:32 crc:32
//	frame    id[16] crc:32 sequence:64 unsettled:8 length:24 entry...
//	entry    kindAppend:8 nameLength:16 name topicID[16] end:64 segment:64 position:32 length:32 bytes
//	         kindVoid:8 nameLength:16 name
//
// Every frame begins a block, so that a torn write cannot harm an earlier one. The id is random and never leaves the
// file, so that no record can pass for a frame.
//
// When a frame was begun, all earlier ones were durable except possibly the last few, whose number is unsettled. In
// version 1 that byte is always zero, which is true there, so both versions are read alike.
const (
	magic         = "gregorCL"
	version       = 2
	oldestVersion = 1

	blockSize   = 4 << 10
	chunkSize   = 256 << 10
	headerCount = 2

	headerSize      = 44
	frameHeaderSize = 32
	entryPrefixSize = 3
	appendFixedSize = 40

	kindAppend = 1
	kindVoid   = 2 // cancels the earlier entries of a partition
)

type fileID [16]byte

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

func chunkStart(chunk int) int64 { return headerCount*blockSize + int64(chunk)*chunkSize }

func wholeBlocks(n int) int { return (n + blockSize - 1) &^ (blockSize - 1) }

// aligned returns zeros that direct I/O can use.
func aligned(size int) []byte {
	b := make([]byte, size+blockSize)
	skip := int(-uintptr(unsafe.Pointer(unsafe.SliceData(b))) & (blockSize - 1))
	return b[skip : skip+size : skip+size]
}

type header struct {
	id fileID
	// tail is the sequence number of the first frame that counts. All from there to the newest must be in the file.
	tail   uint64
	chunks int
}

func (h header) encode() []byte {
	block := aligned(blockSize)
	b := binary.BigEndian.AppendUint32(append(block[:0], magic...), version)
	b = binary.BigEndian.AppendUint64(append(b, h.id[:]...), h.tail)
	b = binary.BigEndian.AppendUint32(b, uint32(h.chunks))
	binary.BigEndian.PutUint32(block[len(b):], checksum(b))
	return block
}

var errNoHeader = errors.New("its header is damaged")

func decodeHeader(b []byte) (header, error) {
	const crcAt = headerSize - 4
	if len(b) < headerSize || !bytes.HasPrefix(b, []byte(magic)) ||
		binary.BigEndian.Uint32(b[crcAt:]) != checksum(b[:crcAt]) {
		return header{}, errNoHeader
	}
	if v := binary.BigEndian.Uint32(b[8:]); v < oldestVersion || v > version {
		return header{}, fmt.Errorf("it has version %d; start and stop the release of gregor that wrote it", v)
	}
	tail, chunks := binary.BigEndian.Uint64(b[28:]), binary.BigEndian.Uint32(b[36:])
	return header{id: fileID(b[12:]), tail: tail, chunks: int(chunks)}, nil
}

// framePosition is the place of a frame in the order of writes.
type framePosition struct {
	sequence uint64
	// durableBelow says that all frames with lower sequence numbers were durable when this one was begun.
	durableBelow uint64
}

// sealFrame fills in the header of the frame b, whose capacity is whole blocks, and returns those that it takes.
func sealFrame(b []byte, id fileID, at framePosition) []byte {
	copy(b, id[:])
	binary.BigEndian.PutUint64(b[20:], at.sequence)
	binary.BigEndian.PutUint32(b[28:], uint32(len(b)-frameHeaderSize))
	b[28] = byte(at.sequence - at.durableBelow)
	binary.BigEndian.PutUint32(b[16:], checksum(b[20:]))
	blocks := b[:wholeBlocks(len(b))]
	clear(blocks[len(b):])
	return blocks
}

// openFrame looks at the start of b. found says that a frame began there once, and intact that it is still whole.
func openFrame(b []byte, id fileID) (at framePosition, entries []byte, found, intact bool) {
	if len(b) < frameHeaderSize || fileID(b) != id {
		return at, nil, false, false
	}
	at.sequence = binary.BigEndian.Uint64(b[20:])
	at.durableBelow = at.sequence - min(uint64(b[28]), at.sequence)
	length := int(binary.BigEndian.Uint32(b[28:]) & (1<<24 - 1))
	if length > len(b)-frameHeaderSize {
		return at, nil, true, false
	}
	b = b[:frameHeaderSize+length]
	return at, b[frameHeaderSize:], true, binary.BigEndian.Uint32(b[16:]) == checksum(b[20:])
}

func appendPrefix(b []byte, kind byte, name string) []byte {
	return append(binary.BigEndian.AppendUint16(append(b, kind), uint16(len(name))), name...)
}

func appendEntry(b []byte, name string, topicID [16]byte, at Place, data []byte) []byte {
	b = append(appendPrefix(b, kindAppend, name), topicID[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(at.End))
	b = binary.BigEndian.AppendUint64(b, uint64(at.Segment))
	b = binary.BigEndian.AppendUint32(b, uint32(at.Position))
	b = binary.BigEndian.AppendUint32(b, uint32(len(data)))
	return append(b, data...)
}

// entry is a decoded entry. Its slices are parts of the frame.
type entry struct {
	kind    byte
	name    []byte
	topicID [16]byte
	at      Place
	data    []byte
}

// cutEntry decodes the entry at the start of b.
func cutEntry(b []byte) (e entry, rest []byte, ok bool) {
	if len(b) < entryPrefixSize {
		return e, nil, false
	}
	n := entryPrefixSize + int(binary.BigEndian.Uint16(b[1:]))
	if len(b) < n {
		return e, nil, false
	}
	e.kind, e.name, b = b[0], b[entryPrefixSize:n], b[n:]
	if e.kind != kindAppend || len(b) < appendFixedSize {
		return e, b, e.kind == kindVoid
	}
	e.topicID = [16]byte(b)
	e.at = Place{
		End: int64(binary.BigEndian.Uint64(b[16:])), Segment: int64(binary.BigEndian.Uint64(b[24:])),
		Position: int64(binary.BigEndian.Uint32(b[32:])),
	}
	size, b := binary.BigEndian.Uint32(b[36:]), b[appendFixedSize:]
	if uint64(size) > uint64(len(b)) {
		return e, nil, false
	}
	e.data = b[:size]
	return e, b[size:], true
}
