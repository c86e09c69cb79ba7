package batch

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"testing"
)

func TestInspectorSeesTheHeadsOfAllRecords(t *testing.T) {
	for codec := None; codec <= Zstd; codec++ {
		for _, size := range []int{4, 2 * windowSize} {
			long := func(s string) []byte { return bytes.Repeat([]byte(s), size) }
			var w Builder
			w.Reset(Options{Codec: codec})
			w.Append(1, long("k"), long("v"), RecordHeader{"id", []byte("old")}, RecordHeader{"id", long("h")}, RecordHeader{"idx", nil})
			w.Append(1, nil, long("w"))
			w.Append(1, long("l"), nil, RecordHeader{"other", long("o")})
			w.Append(1, []byte{}, long("x"))
			b, _ := w.Finish(nil)

			var seen string
			in := &Inspector{Headers: [2]InspectedHeader{{Key: "none"}, {Key: "id"}}}
			in.Inspect = func(key, value []byte) error {
				if seen += fmt.Sprintf(" %.2s/%.2s", key, value); in.HasHeaders {
					seen += fmt.Sprintf("%.2s%.2s", in.Headers[0].Value, in.Headers[1].Value)
				}
				if key == nil || value == nil {
					return errors.New("null")
				}
				return nil
			}
			var c Checker
			c.Inspector = in
			_, err := c.Check(b, Rules{AfterMax: math.MaxInt64})
			bad, ok := errors.AsType[*RecordError](err)
			if !ok || fmt.Sprint(bad.Records) != "[{1 null false} {2 null false}]" || seen != " kk/vvhh /ww ll/ /xx" {
				t.Errorf("codec %d, size %d: saw%s: %v", codec, size, seen, err)
			}
		}
	}
}
