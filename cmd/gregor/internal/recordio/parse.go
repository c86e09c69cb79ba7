package recordio

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
)

// maxTimestamp is in the year 2262. The client converts timestamps through nanoseconds, which overflow beyond it.
const maxTimestamp = math.MaxInt64 / int64(time.Millisecond)

type inputRecord struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Timestamp int64  `json:"timestamp"`
	inputPair
	Headers []inputPair `json:"headers"`
}

type inputPair struct {
	Key         json.RawMessage `json:"key"`
	KeyBase64   []byte          `json:"key_base64"`
	Value       json.RawMessage `json:"value"`
	ValueBase64 []byte          `json:"value_base64"`
}

// ParseJSON reads one record. It ignores the topic and offset, and returns partition -1 if the line has none.
// Unknown fields and a missing value are errors: otherwise a typo would write a tombstone.
func ParseJSON(line []byte) (kgo.Record, error) {
	in := inputRecord{Partition: -1, Timestamp: -1}
	err := decodeStrictly(line, &in)
	if err != nil {
		return kgo.Record{}, err
	}
	r := kgo.Record{Partition: in.Partition}
	if in.Timestamp < -1 || in.Timestamp > maxTimestamp {
		return r, fmt.Errorf("timestamp %d is not a time in milliseconds since 1970", in.Timestamp)
	}
	if in.Timestamp >= 0 {
		r.Timestamp = time.UnixMilli(in.Timestamp)
	}
	if r.Key, r.Value, err = in.decode(); err != nil {
		return r, err
	}
	for i, h := range in.Headers {
		key, value, err := h.decode()
		if err != nil {
			return r, fmt.Errorf("header %d: %w", i+1, err)
		}
		if key == nil {
			return r, fmt.Errorf(`header %d has no "key"`, i+1)
		}
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: string(key), Value: value})
	}
	return r, nil
}

func decodeStrictly(line []byte, in *inputRecord) error {
	if !utf8.Valid(line) { // encoding/json would replace the bytes silently
		return errors.New("the line is not UTF-8 (binary data goes into key_base64 and value_base64)")
	}
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(in)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if wrong.Field == "" {
			return fmt.Errorf("the line is a JSON %s", wrong.Value)
		}
		return fmt.Errorf("%q cannot be a JSON %s", strings.TrimPrefix(wrong.Field, "inputPair."), wrong.Value)
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the JSON does not end on this line")
	}
	if err != nil {
		return errors.New(strings.TrimPrefix(err.Error(), "json: "))
	}
	if len(bytes.TrimSpace(line[decoder.InputOffset():])) > 0 {
		return errors.New("more text follows the JSON object")
	}
	return nil
}

func (p *inputPair) decode() (key, value []byte, err error) {
	if p.Value == nil && p.ValueBase64 == nil {
		return nil, nil, errors.New(`"value" is missing (it may be null)`)
	}
	if key, err = decodeField("key", p.Key, p.KeyBase64); err != nil {
		return nil, nil, err
	}
	value, err = decodeField("value", p.Value, p.ValueBase64)
	return key, value, err
}

// decodeField returns the content of a string, nil for null, and any other JSON value as it is written.
func decodeField(name string, raw json.RawMessage, binary []byte) ([]byte, error) {
	switch {
	case raw == nil || string(raw) == "null":
		return binary, nil
	case binary != nil:
		return nil, fmt.Errorf(`both "%s" and "%[1]s_base64" are given`, name)
	case raw[0] != '"':
		return raw, nil
	case !bytes.ContainsRune(raw, '\\'):
		return raw[1 : len(raw)-1], nil
	}
	var s string
	err := json.Unmarshal(raw, &s)
	return []byte(s), err
}
