package backupapi

import (
	"slices"
	"testing"

	"gregor/broker/internal/backup/seed"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/log/batch"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestTransactionsAcrossOverlappingSegments(t *testing.T) {
	// Each step is a producer id, and a write, an abort or a commit. Producer 2 is committing at the moment, and 3 is not.
	var batches [][]byte
	for offset, step := range []string{"1w", "2w", "1w", "2a", "1c", "1w", "2w", "3w", "1a"} {
		producer := batch.Producer{ID: int64(step[0] - '0')}
		var w batch.Builder
		w.Reset(batch.Options{Producer: &producer, Transactional: true})
		w.Append(1, nil, []byte(step))
		data, err := w.Finish(nil)
		must(t, err)
		if step[1] != 'w' {
			data = batch.AppendMarker(nil, producer, 1, 0, step[1] == 'c')
		}
		batch.Stamp(data, int64(offset), 0)
		batches = append(batches, data)
	}
	p := &partitionReader{task: &task{store: memstore.New()}, plan: &seed.Plan{End: 9}, committing: []int64{2}}
	for _, span := range [][2]int64{{0, 4}, {2, 9}} {
		data := slices.Concat(batches[span[0]:span[1]]...)
		segment := layout.Segment{Name: layout.Name{Topic: "t", StartOffset: span[0]}, EndOffset: span[1] - 1}
		must(t, objectstore.PutBytes(t.Context(), p.store, segment.Log(), data))
		p.plan.Segments = append(p.plan.Segments, &layout.Manifest{Segment: segment, Size: int64(len(data))})
	}
	must(t, p.findAborted(t.Context()))
	var visible []int64
	must(t, p.read(t.Context(), func(data []byte) error {
		e, err := batch.ReadEntry(data)
		visible = append(visible, e.BaseOffset)
		return err
	}))
	if want := []int64{0, 2, 6}; !slices.Equal(visible, want) {
		t.Errorf("the offsets %v are restored, want %v", visible, want)
	}
}
