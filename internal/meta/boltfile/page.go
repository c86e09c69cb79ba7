package boltfile

import (
	"encoding/binary"
	"fmt"
	"math"
)

// The layout of version 2 of bbolt's format. Numbers are in the byte order of the machine.
const (
	headerSize       = 16
	elementSize      = 16
	bucketHeaderSize = 16
	pageIDSize       = 8

	branchKind   = 0x01
	leafKind     = 0x02
	metaKind     = 0x04
	freeListKind = 0x10

	bucketFlag = 0x01
)

type pageHeader struct {
	ID          uint64
	Kind, Count uint16
	Overflow    uint32 // the number of further pages that belong to this one
}

type page struct {
	pageHeader
	body []byte
}

// element is a key with its child in a branch, or with its flags and value in a leaf.
type element struct {
	key, value []byte
	flags      uint64
	child      uint64
}

// decodePage needs at least headerSize bytes.
func decodePage(b []byte) page {
	order := binary.NativeEndian
	header := pageHeader{order.Uint64(b), order.Uint16(b[8:]), order.Uint16(b[10:]), order.Uint32(b[12:])}
	return page{header, b[headerSize:]}
}

func (p page) malformed() error { return fmt.Errorf("page %d is malformed", p.ID) }

// elements decodes a branch or a leaf. bbolt puts keys and values behind the elements without a gap, which shows a
// wrong count, position or size.
func (p page) elements() ([]element, error) {
	end := uint64(p.Count) * elementSize
	if p.Kind != branchKind && p.Kind != leafKind || end > uint64(len(p.body)) {
		return nil, p.malformed()
	}
	all := make([]element, p.Count)
	for i := range all {
		start := uint64(i) * elementSize
		field := func(n uint64) uint64 { return uint64(binary.NativeEndian.Uint32(p.body[start+4*n:])) }
		var position, keySize, valueSize uint64
		if p.Kind == leafKind {
			all[i].flags = field(0)
			position, keySize, valueSize = field(1), field(2), field(3)
		} else {
			position, keySize = field(0), field(1)
			all[i].child = binary.NativeEndian.Uint64(p.body[start+8:])
		}
		if start+position != end || keySize == 0 || end+keySize+valueSize > uint64(len(p.body)) {
			return nil, p.malformed()
		}
		all[i].key = p.body[end:][:keySize]
		all[i].value = p.body[end+keySize:][:valueSize]
		end += keySize + valueSize
	}
	return all, nil
}

// freePages decodes a free list.
func (p page) freePages() ([]uint64, error) {
	count, list := uint64(p.Count), p.body
	if count == math.MaxUint16 { // the count is too large for the header
		count, list = binary.NativeEndian.Uint64(list), list[pageIDSize:]
	}
	if p.Kind != freeListKind || count > uint64(len(list)/pageIDSize) {
		return nil, p.malformed()
	}
	ids := make([]uint64, count)
	_, err := binary.Decode(list, binary.NativeEndian, ids)
	return ids, err
}
