package workspace

import (
	"bytes"
	"errors"
	"testing"

	"github.com/golang/snappy"

	"gregor/log/batch"
)

func build(tb testing.TB, codec batch.Codec, size int) []byte {
	var b batch.Builder
	b.Reset(batch.Options{Codec: codec})
	b.Append(0, nil, make([]byte, size))
	out, err := b.Finish(nil)
	if err != nil {
		tb.Fatal(err)
	}
	return out
}

func TestToDecompress(t *testing.T) {
	withBody := func(codec batch.Codec, body []byte) []byte {
		return append(build(t, codec, 1)[:batch.HeaderSize], body...)
	}
	set, err := new(batch.Downgrader).Set(nil, build(t, batch.None, 1<<20), batch.SetOptions{Magic: 1, Codec: batch.Snappy})
	if err != nil {
		t.Fatal(err)
	}
	const zstdMagic = "\x28\xb5\x2f\xfd"
	for name, c := range map[string]struct {
		records   []byte
		low, high int64
	}{
		"plain":         {build(t, batch.None, 1000), 0, 0},
		"framed snappy": {build(t, batch.Snappy, 4<<20), decoderBytes + 1, 1 << 20},
		"raw snappy":    {withBody(batch.Snappy, snappy.Encode(nil, make([]byte, 4<<20))), 4 << 20, 5 << 20},
		"lz4":           {build(t, batch.LZ4, 4<<20), decoderBytes + 64<<10, 5 << 20},
		"zstd level 22": {withBody(batch.Zstd, []byte(zstdMagic+"\x00\x88\x01\x00\x00")), 128 << 20, 130 << 20},
		"message set":   {set, decoderBytes + 1, 1 << 20},
	} {
		if got := ToDecompress(c.records); got < c.low || got > c.high {
			t.Errorf("%s: %d, want %d to %d", name, got, c.low, c.high)
		}
	}
}

func TestWhatCannotFitIsRefused(t *testing.T) {
	p := newPool(10, 100)
	lease, err := p.Reserve(100)
	if lease.Release(); err != nil {
		t.Fatal(err)
	}
	if _, err := p.Reserve(101); !errors.Is(err, batch.ErrTooLarge) {
		t.Fatal(err)
	}
}

func FuzzToDecompress(f *testing.F) {
	for codec := range batch.Zstd + 1 {
		f.Add(build(f, codec, 100))
	}
	f.Add(append([]byte("\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x20crc.\x01\x02"), bytes.Repeat([]byte{0xff}, 26)...))
	f.Fuzz(func(t *testing.T, records []byte) {
		if n := ToDecompress(records); n < 0 || n > 130<<20 {
			t.Errorf("%d bytes", n)
		}
	})
}
