package batch

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
)

func TestCutBelow(t *testing.T) {
	for _, magic := range []int8{0, 1, 2} {
		for _, codec := range []Codec{None, Gzip, Snappy, LZ4, Zstd} {
			if magic < 2 && (codec == None || codec == Zstd) {
				continue // such an entry has one record, or does not exist
			}
			t.Run(fmt.Sprint(magic, codec), func(t *testing.T) { testCutBelow(t, entryToCut(t, magic, codec)) })
		}
	}
}

// entryToCut returns an entry with the offsets 0 to 4, whose values are the digits.
func entryToCut(t *testing.T, magic int8, codec Codec) []byte {
	var w Builder
	if magic == 2 {
		w.Reset(Options{Codec: codec, Producer: &Producer{ID: 7, Epoch: 1, Sequence: 3}, Transactional: true})
	}
	for i := range 5 {
		w.Append(int64(1000+i), nil, fmt.Append(nil, i))
	}
	b, err := w.Finish(nil)
	if err == nil && magic < 2 {
		b, err = new(Downgrader).Set(nil, b, SetOptions{Magic: magic, Codec: codec})
	}
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func testCutBelow(t *testing.T, whole []byte) {
	before, _ := ReadHeader(whole)
	previous := whole
	for offset := range int64(6) {
		b, cut, err := CutBelow(whole, offset)
		if err != nil || cut != (offset > 0) {
			t.Fatalf("below %d: cut is %v, error %v", offset, cut, err)
		}
		if again, _, err := CutBelow(previous, offset); err != nil || !bytes.Equal(again, b) {
			t.Errorf("below %d: two cuts give other bytes than one, error %v", offset, err)
		}
		previous = b
		if len(b) == 0 && offset == 5 && whole[MagicPos] < 2 {
			continue
		}
		if _, cut, err := CutBelow(b, offset); cut || err != nil || Verify(b) != nil {
			t.Errorf("below %d: the result is invalid or is cut again, error %v", offset, err)
		}
		var got []string
		var reader Reader
		_ = reader.Reset(b, 0)
		for record := (Record{}); reader.Next(&record); {
			got = append(got, fmt.Sprintf("%d=%s", record.Offset, record.Value))
		}
		if want := []string{"0=0", "1=1", "2=2", "3=3", "4=4"}[offset:]; !slices.Equal(got, want) {
			t.Errorf("below %d: the records are %q, error %v", offset, got, reader.Err())
		}
		if h, _ := ReadHeader(b); h.Magic == 2 {
			if h.ProducerID != 7 || h.BaseSequence != before.BaseSequence || h.LastDelta != 4 || !h.Transactional() {
				t.Errorf("below %d: the producer's state has changed: %+v", offset, h)
			}
		}
	}
}
