package kafkatest

import (
	"bytes"
	"compress/gzip"
	"errors"
	"testing"

	"gregor/log/batch"
)

// MessageSet encodes records as an old client sends them.
func MessageSet(t testing.TB, magic byte, codec batch.Codec, records ...Record) []byte {
	t.Helper()
	var d batch.Downgrader
	out, err := d.Set(nil, Batch(t, batch.None, records...), batch.SetOptions{Magic: int8(magic), Codec: codec})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// Gzip compresses b.
func Gzip(b []byte) ([]byte, error) {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, err := w.Write(b)
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}
