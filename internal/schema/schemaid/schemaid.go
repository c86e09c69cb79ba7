package schemaid

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// The headers that may hold the id of a record's key and value.
const (
	KeyHeader   = "__key_schema_id"
	ValueHeader = "__value_schema_id"
)

const (
	magicNumber = 0
	magicGUID   = 1

	maxIndexes = 100
	maxIndex   = 1 << 20
)

var errIndexes = errors.New("the schema id is not followed by the indexes of a Protobuf message")

// GUID names a schema by its content.
type GUID [16]byte

// ParseGUID parses the form that String returns, in either case.
func ParseGUID(text string) (GUID, error) {
	raw, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	if err != nil || len(raw) != len(GUID{}) || !strings.EqualFold(GUID(raw).String(), text) {
		return GUID{}, fmt.Errorf("%.50q is not a GUID: write hexadecimal digits in groups of 8-4-4-4-12", text)
	}
	return GUID(raw), nil
}

// String writes g as a UUID.
func (g GUID) String() string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", g[:4], g[4:6], g[6:8], g[8:10], g[10:])
}

// ID names a schema by its number or by its GUID.
type ID struct {
	Number int32
	GUID   GUID
	IsGUID bool
}

// String returns the number or the GUID.
func (id ID) String() string {
	if id.IsGUID {
		return id.GUID.String()
	}
	return strconv.Itoa(int(id.Number))
}

// Cut reads the id at the start of a key, a value or a header.
func Cut(data []byte) (id ID, rest []byte, ok bool) {
	switch {
	case len(data) >= 5 && data[0] == magicNumber:
		return ID{Number: int32(binary.BigEndian.Uint32(data[1:]))}, data[5:], true
	case len(data) >= 17 && data[0] == magicGUID:
		return ID{GUID: GUID(data[1:]), IsGUID: true}, data[17:], true
	}
	return ID{}, nil, false
}

// Frame is a key or a value with its id. Where the payload begins depends on the format of the schema.
type Frame struct {
	ID ID

	afterID  []byte
	data     []byte
	inHeader bool
}

// Read finds the id of a key or a value: in header, or at the start of data if header is nil.
func Read(header, data []byte) (Frame, bool) {
	source := data
	if header != nil {
		source = header
	}
	id, rest, ok := Cut(source)
	return Frame{ID: id, afterID: rest, data: data, inHeader: header != nil}, ok
}

// Payload returns the encoded data and, for Protobuf, the indexes of its message.
func (f Frame) Payload(protobuf bool) (indexes []int, payload []byte, err error) {
	payload = f.afterID
	switch {
	case protobuf && f.inHeader && len(f.afterID) == 0:
		indexes = []int{0}
	case protobuf:
		if indexes, payload, err = cutIndexes(f.afterID); err != nil {
			return nil, nil, err
		}
	}
	if f.inHeader {
		payload = f.data
	}
	return indexes, payload, nil
}

func cutIndexes(data []byte) (indexes []int, rest []byte, err error) {
	count, n := binary.Varint(data)
	if n <= 0 || count < 0 || count > maxIndexes {
		return nil, nil, errIndexes
	}
	data = data[n:]
	indexes = make([]int, max(count, 1)) // a count of 0 stands for the first message
	for i := range count {
		index, n := binary.Varint(data)
		if n <= 0 || index < 0 || index > maxIndex {
			return nil, nil, errIndexes
		}
		indexes[i], data = int(index), data[n:]
	}
	return indexes, data, nil
}

// Append appends id and any indexes to dst, as a prefix or as the value of a header.
func Append(dst []byte, id ID, indexes []int) []byte {
	if id.IsGUID {
		dst = append(append(dst, magicGUID), id.GUID[:]...)
	} else {
		dst = binary.BigEndian.AppendUint32(append(dst, magicNumber), uint32(id.Number))
	}
	if len(indexes) == 0 {
		return dst
	}
	if len(indexes) == 1 && indexes[0] == 0 {
		return append(dst, 0)
	}
	dst = binary.AppendVarint(dst, int64(len(indexes)))
	for _, index := range indexes {
		dst = binary.AppendVarint(dst, int64(index))
	}
	return dst
}
