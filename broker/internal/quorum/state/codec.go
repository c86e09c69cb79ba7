package state

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"

	"gregor/broker/internal/quorum/rpc"
)

// Entries and snapshots consist of unsigned varints, and of strings that follow their length.

// maxDirectoryID is the longest directory id. Real ones have 22 characters.
const maxDirectoryID = 255

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendString[S string | []byte](b []byte, s S) []byte {
	return append(appendNumbers(b, uint64(len(s))), s...)
}

func appendMember(b []byte, m rpc.Member) []byte {
	return appendString(appendNumbers(b, uint64(m.Node)), m.Directory)
}

// source is what a decoder reads from.
type source interface {
	io.Reader
	io.ByteReader
}

// decoder keeps the first error and returns zero values after it.
type decoder struct {
	from    source
	err     error
	scratch []byte
}

func (d *decoder) fail(format string, args ...any) {
	if d.err == nil {
		d.err = fmt.Errorf(format, args...)
	}
}

func (d *decoder) readFailed(err error) {
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	d.err = err
}

func (d *decoder) number(limit uint64) uint64 {
	if d.err != nil {
		return 0
	}
	n, err := binary.ReadUvarint(d.from)
	switch {
	case err != nil:
		d.readFailed(err)
	case n > limit:
		d.fail("found %d where at most %d is allowed", n, limit)
	default:
		return n
	}
	return 0
}

func (d *decoder) uint64() uint64 { return d.number(math.MaxUint64) }

func (d *decoder) int32() int32 { return int32(uint32(d.number(math.MaxUint32))) }

// bytes returns a slice that is valid until the next call. It grows with what has been read, so a false length does not
// allocate much.
func (d *decoder) bytes(limit int) []byte {
	const step = 64 << 10
	size := int(d.number(uint64(limit)))
	d.scratch = d.scratch[:0]
	for have := 0; have < size; have = len(d.scratch) {
		d.scratch = append(d.scratch, make([]byte, min(size-have, step))...)
		if _, err := io.ReadFull(d.from, d.scratch[have:]); err != nil {
			d.readFailed(err)
			return nil
		}
	}
	return d.scratch
}

func (d *decoder) string(limit int) string { return string(d.bytes(limit)) }

func (d *decoder) member() rpc.Member {
	return rpc.Member{Node: int32(d.number(math.MaxInt32)), Directory: d.string(maxDirectoryID)}
}

// end checks that nothing is left.
func (d *decoder) end() {
	if d.err != nil {
		return
	}
	if _, err := d.from.ReadByte(); err == nil {
		d.fail("there are bytes after the end")
	} else if err != io.EOF {
		d.err = err
	}
}
