package batch

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/pierrec/lz4/v4"
)

// inBlocks frames records in blocks of size bytes. The LZ4 blocks are stored, so the window reads the batch itself.
func inBlocks(codec Codec, records []byte, size int) []byte {
	if codec == Snappy {
		out := []byte(xerialMagic + "\x00\x00\x00\x01\x00\x00\x00\x01")
		for block := range slices.Chunk(records, size) {
			z := snappy.Encode(nil, block)
			out = append(binary.BigEndian.AppendUint32(out, uint32(len(z))), z...)
		}
		return out
	}
	out := append(binary.LittleEndian.AppendUint32(nil, lz4Magic), 0x40|lz4FlagIndep, 0x70)
	out = append(out, byte(xxSum(out[4:])>>8))
	for block := range slices.Chunk(records, size) {
		out = append(binary.LittleEndian.AppendUint32(out, lz4Stored|uint32(len(block))), block...)
	}
	return append(out, 0, 0, 0, 0)
}

func TestRecordsSpanBlocks(t *testing.T) {
	want := slices.Concat(samples(20, 300), samples(2, windowSize+10), samples(20, 3))
	whole := build(t, Options{}, want)
	for _, codec := range []Codec{Snappy, LZ4} {
		for _, size := range []int{1, 2, 7, 301, 4096, windowSize - 1, windowSize, windowSize + 1, 1 << 20} {
			b := append(bytes.Clone(whole[:HeaderSize]), inBlocks(codec, whole[HeaderSize:], size)...)
			binary.BigEndian.PutUint32(b[LengthPos:], uint32(len(b)-OverheadSize))
			b[AttributesPos+1] |= byte(codec)
			setCRC(b)
			before := bytes.Clone(b)
			var c Checker
			if _, err := c.Check(b, anyTime()); err != nil {
				t.Fatalf("codec %d, blocks of %d: %v", codec, size, err)
			}
			compare(t, b, 0, want)
			if !bytes.Equal(b, before) {
				t.Fatalf("codec %d, blocks of %d: reading changed the batch", codec, size)
			}
			rules := anyTime()
			rules.MaxDecompressed = int64(len(whole) - HeaderSize - 1)
			refused(t, b, rules, ErrTooLarge)
		}
	}
}

// The library's writer has its own xxHash32. The lengths cover every remainder of the loops in ours.
func TestLZ4ContentChecksumOfEveryLength(t *testing.T) {
	data := build(t, Options{}, samples(5, 40))
	var frame bytes.Buffer
	w := lz4.NewWriter(&frame)
	if err := w.Apply(lz4.ChecksumOption(true), lz4.BlockSizeOption(lz4.Block64Kb)); err != nil {
		t.Fatal(err)
	}
	for n := 1; n <= 130; n++ {
		frame.Reset()
		w.Reset(&frame)
		if _, err := w.Write(data[:n]); err != nil || w.Close() != nil {
			t.Fatal(err)
		}
		if got, want := xxSum(data[:n]), binary.LittleEndian.Uint32(frame.Bytes()[frame.Len()-4:]); got != want {
			t.Errorf("%d bytes: %08x, the library has %08x", n, got, want)
		}
	}
}
