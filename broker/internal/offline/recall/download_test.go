package recall

import (
	"encoding/binary"
	"os"
	"slices"
	"strings"
	"testing"

	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/log/batch"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// build returns a segment with one batch, and one entry in each index, for each offset from 10 to below next.
func build(t *testing.T, next int64) (data []byte, x layout.Indexes) {
	order := binary.BigEndian
	for offset := int64(10); offset < next; offset++ {
		x.Offset = order.AppendUint32(order.AppendUint32(x.Offset, uint32(offset-10)), uint32(len(data)))
		x.Timestamp = order.AppendUint32(order.AppendUint64(x.Timestamp, uint64(100*offset)), uint32(offset-10))
		x.Transaction = slices.Concat(x.Transaction, order.AppendUint64(make([]byte, 18), uint64(offset)), make([]byte, 8))
		var w batch.Builder
		w.Reset(batch.Options{BaseOffset: offset})
		w.Append(100*offset, nil, []byte("value"))
		encoded, err := w.Finish(nil)
		must(t, err)
		data = append(data, encoded...)
	}
	return data, x
}

func TestOverlappingCopyIsCut(t *testing.T) {
	r := &recaller{fs: vfs.OS(), store: memstore.New()}
	segment := layout.Segment{Name: layout.Name{Topic: "t", StartOffset: 10}, EndOffset: 14}
	data, x := build(t, 15)
	must(t, objectstore.PutBytes(t.Context(), r.store, segment.Log(), data))
	must(t, layout.Complete(t.Context(), r.store, segment, int64(len(data)), x))
	m, err := layout.ReadManifest(t.Context(), r.store, segment.Name)
	must(t, err)
	p := piece{Manifest: m, partition: logdir.Found{Path: t.TempDir()}, next: 13}
	must(t, r.download(t.Context(), p))
	data, x = build(t, 13)
	for ext, want := range map[string][]byte{".log": data, ".index": x.Offset, ".timeindex": x.Timestamp, ".txnindex": x.Transaction} {
		if got, err := os.ReadFile(p.path(ext)); !slices.Equal(got, want) {
			t.Errorf("%s: got %x, %v; want %x", ext, got, err, want)
		}
	}
}

func TestDiskThatIsTooSmall(t *testing.T) {
	r := &recaller{fs: vfs.OS()}
	if err := r.checkSpace(t.TempDir(), 1<<60); err == nil || !strings.Contains(err.Error(), "make room") {
		t.Errorf("got %v", err)
	}
}
