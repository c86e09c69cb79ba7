package recordweb

import (
	"encoding/base64"
	"time"
	"unicode/utf8"

	"gregor/broker/internal/operate/console/web"
	"gregor/internal/protocol"
)

// The encodings of keys and values in JSON.
const (
	asText   = "text"
	asBase64 = "base64"
)

// pairJSON is the key and the value of a record or a header.
type pairJSON struct {
	Key           *string `json:"key"`
	KeyEncoding   string  `json:"key_encoding"`
	Value         *string `json:"value"`
	ValueEncoding string  `json:"value_encoding"`
}

type recordJSON struct {
	Partition int32      `json:"partition"`
	Offset    int64      `json:"offset,string"`
	Timestamp *time.Time `json:"timestamp"`
	Millis    int64      `json:"epoch_millis,string"`
	pairJSON
	ValueSize   int        `json:"value_size"`
	Headers     []pairJSON `json:"headers"`
	Transaction string     `json:"transaction,omitempty"`
	Truncated   []string   `json:"truncated,omitempty"` // of key, value and headers

	KeyDecoded   *decodedJSON `json:"key_decoded,omitempty"`
	ValueDecoded *decodedJSON `json:"value_decoded,omitempty"`
}

func encodeRecords(records []protocol.Record) []recordJSON {
	out := make([]recordJSON, len(records))
	for i := range records {
		out[i] = encodeRecord(&records[i])
	}
	return out
}

func encodeRecord(r *protocol.Record) recordJSON {
	out := recordJSON{
		Partition: r.Partition, Offset: r.Offset, Timestamp: timeOf(r.Timestamp), Millis: r.Timestamp,
		pairJSON: encodePair(r.Key, r.Value), ValueSize: r.Value.Size, Headers: make([]pairJSON, len(r.Headers)),
		Transaction: r.Transaction, KeyDecoded: encodeDecoded(r.DecodedKey), ValueDecoded: encodeDecoded(r.DecodedValue),
	}
	for i, h := range r.Headers {
		out.Headers[i] = encodePair(h.Key, h.Value)
	}
	if r.Key.Cut() {
		out.Truncated = append(out.Truncated, "key")
	}
	if r.Value.Cut() {
		out.Truncated = append(out.Truncated, "value")
	}
	if r.HeadersCut() {
		out.Truncated = append(out.Truncated, "headers")
	}
	return out
}

func encodePair(key, value protocol.Field) (p pairJSON) {
	p.Key, p.KeyEncoding = encodeField(key)
	p.Value, p.ValueEncoding = encodeField(value)
	return p
}

func encodeField(f protocol.Field) (*string, string) {
	if f.Data == nil {
		return nil, asText
	}
	if text, ok := textOf(f); ok {
		return &text, asText
	}
	return new(base64.StdEncoding.EncodeToString(f.Data)), asBase64
}

// textOf returns a field as text, without the character in which it was cut. It reports false for binary data: what
// is not UTF-8, or has control characters that neither text files nor coloured logs have.
func textOf(f protocol.Field) (string, bool) {
	data := f.Data
	for i := 0; i < len(data); {
		r, size := utf8.DecodeRune(data[i:])
		switch {
		case r == utf8.RuneError && size == 1 && f.Cut() && !utf8.FullRune(data[i:]):
			return string(data[:i]), true
		case r == utf8.RuneError && size == 1, r < ' ' && r != '\n' && r != '\r' && r != '\t' && r != '\x1b':
			return "", false
		}
		i += size
	}
	return string(data), true
}

// timeOf returns nil for a timestamp that is missing, or too large for RFC 3339.
func timeOf(millis int64) *time.Time {
	const year10000 = 253402300800000
	if millis < 0 || millis >= year10000 {
		return nil
	}
	return new(time.UnixMilli(millis).UTC())
}

func decodeText(name, text, encoding string) ([]byte, error) {
	if encoding != asBase64 {
		return append([]byte{}, text...), nil
	}
	data, err := base64.StdEncoding.AppendDecode([]byte{}, []byte(text))
	if err != nil {
		return nil, web.BadRequest("%s: %v; use the standard alphabet, with padding", name, err)
	}
	return data, nil
}
