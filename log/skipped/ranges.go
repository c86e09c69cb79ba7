package skipped

import (
	"encoding/binary"
	"math"
	"slices"
)

// Range is a range of offsets that a log has skipped. To is the first offset after it.
type Range struct{ From, To int64 }

// Ranges are the skipped ranges of one log, in ascending order and without overlap. Most logs have none, and the
// methods of a nil list are plain arithmetic.
type Ranges []Range

// Count returns how many offsets in [from, to) were not skipped. It is never negative.
func (s Ranges) Count(from, to int64) int64 {
	n := max(to-from, 0)
	for _, skip := range s {
		n -= max(min(to, skip.To)-max(from, skip.From), 0)
	}
	return n
}

// Next returns the first offset at or after offset that was not skipped.
func (s Ranges) Next(offset int64) int64 {
	for _, skip := range s {
		if skip.From <= offset && offset < skip.To {
			offset = skip.To
		}
	}
	return offset
}

// StartFor returns where a log starts once its records below offset are deleted. A consumer that has read all records
// before a range commits its first offset, and has missed nothing. So the log start passes a range only together with
// a record after it. Whatever decides on a log start applies this; a copy takes the start of its original as it is.
func (s Ranges) StartFor(offset int64) int64 {
	for _, skip := range slices.Backward(s) {
		if skip.From < offset && offset <= skip.To {
			offset = skip.From
		}
	}
	return offset
}

// Move returns offset+n, where skipped offsets do not count towards n. offset must not be negative. The result may lie
// outside the log.
func (s Ranges) Move(offset, n int64) int64 {
	if n < 0 {
		for _, skip := range slices.Backward(s) {
			if skip.From < offset && offset+n < skip.To {
				n += max(offset-skip.To, 0)
				offset = skip.From
			}
		}
		return offset + n
	}
	for _, skip := range s {
		if before := max(skip.From-offset, 0); offset < skip.To && before < n {
			n -= before
			offset = skip.To
		}
	}
	return offset + min(n, math.MaxInt64-offset)
}

// Finished returns how many records a share group has finished after its start offset, given its count of complete
// offsets. That count includes the ranges that the group has passed. A range is far wider than the number of records
// that can be in flight, so the size of the count shows which ranges these are.
func (s Ranges) Finished(start, complete int64) int64 {
	for _, skip := range s {
		width := max(skip.To-max(skip.From, start), 0)
		if complete < width {
			break
		}
		complete -= width
	}
	return complete
}

const skipBytes = 16

// Encode returns From and To of each range, as int64s.
func (s Ranges) Encode() []byte {
	b := make([]byte, 0, len(s)*skipBytes)
	for _, skip := range s {
		b = binary.BigEndian.AppendUint64(b, uint64(skip.From))
		b = binary.BigEndian.AppendUint64(b, uint64(skip.To))
	}
	return b
}

// Decode reverses Encode. It returns nil if the ranges are not in order.
func Decode(b []byte) (s Ranges) {
	for end := int64(0); len(b) >= skipBytes; b = b[skipBytes:] {
		skip := Range{int64(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint64(b[8:]))}
		if skip.From < end || skip.To <= skip.From {
			return nil
		}
		s = append(s, skip)
		end = skip.To
	}
	return s
}
