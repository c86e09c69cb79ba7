package recordview

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
)

// atEnd is the position at the end of a partition, wherever that turns out to be.
const atEnd = math.MaxInt64

// Cursor is a position in each partition. A position lies between two offsets and is named after the later one, so it
// serves for reading in either direction. A partition that is missing has not been read yet.
type Cursor map[int32]int64

// String returns a form that needs no escaping in a URL: "5.9.7_3" is offset 5 in partition 0, 9 in 1 and 3 in 7.
func (c Cursor) String() string {
	var text []byte
	expected := int32(0)
	for _, partition := range slices.Sorted(maps.Keys(c)) {
		if len(text) > 0 {
			text = append(text, '.')
		}
		if partition != expected {
			text = append(strconv.AppendInt(text, int64(partition), 10), '_')
		}
		if offset := c[partition]; offset == atEnd {
			text = append(text, "end"...)
		} else {
			text = strconv.AppendInt(text, offset, 10)
		}
		expected = partition + 1
	}
	return string(text)
}

// ParseCursor is the inverse of Cursor.String. The empty text is nil.
func ParseCursor(text string) (Cursor, error) {
	if text == "" {
		return nil, nil
	}
	c, partition := Cursor{}, uint64(0)
	for item := range strings.SplitSeq(text, ".") {
		var err error
		if number, rest, ok := strings.Cut(item, "_"); ok {
			partition, err = strconv.ParseUint(number, 10, 31)
			item = rest
		}
		offset := uint64(atEnd)
		if err == nil && item != "end" {
			offset, err = strconv.ParseUint(item, 10, 63)
		}
		if err != nil || partition > math.MaxInt32 {
			return nil, badCursor(text)
		}
		c[int32(partition)] = int64(offset)
		partition++
	}
	return c, nil
}

func badCursor(text string) error {
	return kafkaerr.New(kerr.InvalidRequest,
		"%.100q is not a position; pass one on as an earlier answer gave it, or leave it out", text)
}

// distanceTo returns the number of offsets by which later is ahead of c.
func (c Cursor) distanceTo(later Cursor) (offsets int64) {
	for partition, offset := range c {
		offsets += max(0, later[partition]-offset)
	}
	return offsets
}
