package wire

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"slices"
)

// skimmer copies a spilled Produce frame to the heap, with the records of each partition cut to SpilledPrefix bytes.
// After its first error it does nothing.
type skimmer struct {
	file     io.ReaderAt
	reader   *bufio.Reader
	position int64
	end      int64
	flexible bool
	limit    int64 // for len(out)

	out     []byte
	extents []extent
	err     error
}

// extent is where the records of one partition are in a spilled frame.
type extent struct {
	offset int64
	size   int
}

// skim follows ProduceRequest.json, as countParts does.
func (s *skimmer) skim(version int16) {
	s.flexible = version >= flexibleProduce
	s.reader = bufio.NewReader(nil)
	s.seek(4)
	s.take(minFrame)
	s.take(s.fixed(2)) // the client id never has a compact length
	s.tags()
	if version >= batchProduce {
		s.take(s.length(2)) // transactional id
	}
	s.take(2 + 4) // acks, timeout
	parts := 0
	for topics := s.length(4); topics > 0 && s.err == nil; topics-- {
		if version >= 13 {
			s.take(16) // topic id
		} else {
			s.take(s.length(2))
		}
		partitions := s.length(4)
		if parts += 1 + max(partitions, 0); parts > maxProduceParts {
			s.err = errTooMany
		}
		for ; partitions > 0 && s.err == nil; partitions-- {
			s.take(4)
			s.records()
			s.tags()
		}
		s.tags()
	}
	s.tags()
}

func (s *skimmer) records() {
	start := len(s.out)
	size := max(s.length(4), 0)
	s.extents = append(s.extents, extent{s.position, size})
	if size <= SpilledPrefix {
		s.take(size)
		return
	}
	if s.flexible {
		s.out = binary.AppendUvarint(s.out[:start], SpilledPrefix+1)
	} else {
		s.out = binary.BigEndian.AppendUint32(s.out[:start], SpilledPrefix)
	}
	s.take(SpilledPrefix)
	if rest := size - SpilledPrefix; rest <= s.reader.Buffered() {
		_, _ = s.reader.Discard(rest) // reads nothing
		s.position += int64(rest)
	} else {
		s.seek(s.position + int64(rest))
	}
}

func (s *skimmer) seek(position int64) {
	if position > s.end && s.err == nil {
		s.err = errNotEnough
	}
	s.position = position
	s.reader.Reset(io.NewSectionReader(s.file, position, max(s.end-position, 0)))
}

// take copies n bytes and returns them, or nil after an error. A negative n is the length of a null.
func (s *skimmer) take(n int) []byte {
	switch {
	case s.err != nil || n < 0:
	case int64(n) > s.end-s.position:
		s.err = errNotEnough
	case int64(len(s.out)+n) > s.limit:
		s.err = fmt.Errorf("apart from its records, the request has more than %d bytes; send smaller requests, "+
			"or give the broker more memory (gregor.memory.limit.bytes)", s.limit)
	default:
		start := len(s.out)
		s.out = slices.Grow(s.out, n)[:start+n]
		s.position += int64(n)
		if _, s.err = io.ReadFull(s.reader, s.out[start:]); s.err == nil {
			return s.out[start:]
		}
	}
	return nil
}

// fixed copies a signed number of 2 or 4 bytes.
func (s *skimmer) fixed(width int) int {
	switch b := s.take(width); len(b) {
	case 2:
		return int(int16(binary.BigEndian.Uint16(b)))
	case 4:
		return int(int32(binary.BigEndian.Uint32(b)))
	}
	return 0
}

func (s *skimmer) uvarint() int {
	start := len(s.out)
	for range binary.MaxVarintLen32 {
		if b := s.take(1); b == nil || b[0] < 0x80 {
			break
		}
	}
	n, _, ok := uvarint(s.out[start:])
	if !ok && s.err == nil {
		s.err = errNotEnough
	}
	return int(n)
}

// length copies the length of a string or an array, which has width bytes unless it is compact.
func (s *skimmer) length(width int) int {
	if s.flexible {
		return s.uvarint() - 1
	}
	return s.fixed(width)
}

func (s *skimmer) tags() {
	if !s.flexible {
		return
	}
	for count := s.uvarint(); count > 0 && s.err == nil; count-- {
		s.uvarint()
		s.take(s.uvarint())
	}
}
