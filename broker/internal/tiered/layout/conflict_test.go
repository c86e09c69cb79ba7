package layout

import (
	"testing"

	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/log/batch"
)

func TestACutBatchIsNoConflict(t *testing.T) {
	store := memstore.New()
	build := func(base int64, values ...string) []byte {
		var w batch.Builder
		w.Reset(batch.Options{BaseOffset: base})
		for _, value := range values {
			w.Append(1, nil, []byte(value))
		}
		b, err := w.Finish(nil)
		must(t, err)
		return b
	}
	upload := func(id byte, data []byte) *Manifest {
		s := Segment{Name{"t", [16]byte{1}, 0, 0, [16]byte{id}}, 2, 1, 1, 1, map[int32]int64{0: 0}}
		must(t, objectstore.PutBytes(t.Context(), store, s.Log(), data))
		must(t, Complete(t.Context(), store, s, int64(len(data)), Indexes{}))
		m, err := ReadManifest(t.Context(), store, s.Name)
		must(t, err)
		return m
	}
	cut, _, err := batch.CutBelow(build(0, "a", "b", "c"), 1)
	must(t, err)
	whole, trimmed := upload(1, build(0, "a", "b", "c")), upload(2, cut)
	for _, c := range []struct {
		name     string
		copies   []*Manifest
		conflict bool
	}{
		{"before and after a trim", []*Manifest{whole, trimmed}, false},
		{"other records", []*Manifest{whole, upload(3, build(0, "x", "y", "z"))}, true},
		{"other batches", []*Manifest{trimmed, upload(4, append(build(0, "x"), build(1, "y", "z")...))}, true},
	} {
		if found, _, err := FindConflict(t.Context(), store, c.copies); err != nil || (found != nil) != c.conflict {
			t.Errorf("%s: the conflict is %v, error %v", c.name, found, err)
		}
	}
}
