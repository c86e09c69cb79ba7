package committed

import (
	"bytes"
	"testing"

	"gregor/log"
	"gregor/log/batch"
	"gregor/log/vfs/crashfs"
)

// locateAll writes a batch of distinct values, and returns them with the places of those that have one.
func locateAll(t *testing.T, l *log.Log, codec batch.Codec, n int) (values [][]byte, places []Place) {
	var builder batch.Builder
	builder.Reset(batch.Options{Codec: codec})
	for i := range n {
		values = append(values, bytes.Repeat([]byte{byte(i)}, 4000))
		builder.Append(1, nil, values[i])
	}
	built, err := builder.Finish(nil)
	must(t, err)
	header, err := batch.ReadHeader(built)
	must(t, err)
	_, err = l.Append(built, header, log.AppendOptions{})
	must(t, err)
	var r Reader
	var record batch.Record
	r.Forward(l, Readable(l, ReadCommitted), ReadCommitted)
	for r.NextBatch(); r.NextRecord(&record); {
		if place, ok := r.Locate(record.Value); ok {
			places = append(places, place)
		}
	}
	return values, places
}

func TestALocatedValueIsReadWithoutItsBatch(t *testing.T) {
	fsys := &countingFS{FS: crashfs.New()}
	l := openLog(t, fsys, "/t-0", log.Config{SegmentBytes: 1 << 30})
	values, places := locateAll(t, l, batch.None, 200)
	fsys.bytes = 0
	var r Reader
	for i, want := range values {
		got, found, err := r.AppendValue(nil, l, int64(i), places[i])
		if must(t, err); !found || !bytes.Equal(got, want) {
			t.Fatalf("value %d is %.9q", i, got)
		}
	}
	if fsys.bytes > 4*l.Size() {
		t.Errorf("%d bytes were read of a log of %d", fsys.bytes, l.Size())
	}

	moved := places[7]
	moved.Pos += 5000
	if got, found, err := r.AppendValue(nil, l, 7, moved); !found || !bytes.Equal(got, values[7]) {
		t.Errorf("a value that has moved in its batch is %.9q, %v", got, err)
	}
	moved.Checksum++
	if got, found, _ := r.AppendValue(nil, l, 7, moved); found {
		t.Errorf("another value is given: %.9q", got)
	}
}

func TestOnlyShortCompressedBatchesHavePlaces(t *testing.T) {
	for n, want := range map[int]int{maxNeighbours: maxNeighbours, maxNeighbours + 1: 0} {
		l := openLog(t, crashfs.New(), "/t-0", log.Config{SegmentBytes: 1 << 30})
		values, places := locateAll(t, l, batch.Snappy, n)
		if len(places) != want {
			t.Fatalf("%d of %d values have a place", len(places), n)
		}
		for i, place := range places {
			if got, _, err := new(Reader).AppendValue(nil, l, int64(i), place); !bytes.Equal(got, values[i]) {
				t.Errorf("value %d is %.9q, %v", i, got, err)
			}
		}
	}
}
