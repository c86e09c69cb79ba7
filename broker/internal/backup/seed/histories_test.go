package seed

import (
	"errors"
	"testing"

	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/layout/layouttest"
	"gregor/log"
	"gregor/log/batch"
)

func TestTwoHistoriesInOneEpoch(t *testing.T) {
	type segment struct {
		start  int64
		values string
	}
	for name, c := range map[string]struct {
		copied []segment // in this order
		want   string
	}{
		"the longer was given up": {[]segment{{0, "ab"}, {2, "cX"}, {4, "YZ"}, {2, "cd"}}, "abcd"},
		"other boundaries":        {[]segment{{0, "abX"}, {3, "YZ"}, {0, "ab"}, {2, "cde"}, {5, "f"}}, "abcdef"},
		"given up twice":          {[]segment{{0, "X"}, {1, "X"}, {0, "Y"}, {1, "Y"}, {0, "a"}}, "a"},
		"only copied again":       {[]segment{{0, "ab"}, {2, "cd"}, {0, "ab"}}, "abcd"},
	} {
		t.Run(name, func(t *testing.T) {
			store := memstore.New()
			var copies []*layout.Manifest
			for i, copied := range c.copied {
				s := layout.Segment{Name: layout.Name{Topic: "t", StartOffset: copied.start, ID: [16]byte{byte(i)}},
					EventTimestamp: int64(i), LeaderEpochs: map[int32]int64{0: copied.start}}
				var data []byte
				for n, v := range []byte(copied.values) {
					var w batch.Builder
					s.EndOffset = copied.start + int64(n)
					w.Reset(batch.Options{BaseOffset: s.EndOffset})
					w.Append(1, nil, []byte{v})
					data, _ = w.Finish(data) // nothing is compressed
				}
				errUpload := layouttest.Upload(t.Context(), store, s, data, layout.Indexes{})
				m, err := layout.ReadManifest(t.Context(), store, s.Name)
				if err := errors.Join(errUpload, err); err != nil {
					t.Fatal(err)
				}
				copies = append(copies, m)
			}
			kept, _, err := dropAbandoned(t.Context(), store, copies)
			if err != nil {
				t.Fatal(err)
			}
			var got string
			for _, m := range lineage(newest(kept), kept, nil) {
				got += c.copied[m.Segment.ID[0]].values
			}
			if got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestALaterCopyUnderAnOlderEpoch(t *testing.T) {
	copyOf := func(epoch int32, end, minute int64) *layout.Manifest {
		return &layout.Manifest{Segment: layout.Segment{
			EndOffset: end, EventTimestamp: minute * 60_000, LeaderEpochs: map[int32]int64{epoch: 0},
		}}
	}
	last, history := copyOf(5, 19, 60), []log.EpochStart{{Epoch: 1}, {Epoch: 5, Start: 10}}
	for name, c := range map[string]struct {
		other   *layout.Manifest
		refused bool
	}{
		"lost in an unclean election":   {copyOf(1, 15, 30), false},
		"copied again":                  {copyOf(1, 9, 90), false},
		"continued from an old backup":  {copyOf(2, 15, 90), true},
		"continued beyond the last one": {copyOf(2, 25, 90), true},
	} {
		if err := checkLatest(last, []*layout.Manifest{last, c.other}, history); (err != nil) != c.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}
