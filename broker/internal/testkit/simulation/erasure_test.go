//go:build simulation

package simulation

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/testkit/memstore"
	"gregor/log/batch"
)

func TestSearchFindsNamesAnywhereInAFile(t *testing.T) {
	content := []byte("a frame of the commit log")
	for _, codec := range []batch.Codec{batch.None, batch.Gzip} {
		var w batch.Builder
		w.Reset(batch.Options{Codec: codec})
		w.Append(1, nil, make([]byte, 1000), batch.RecordHeader{Key: nameHeader, Value: []byte{'t', ' ', '0' + byte(codec)}})
		var err error
		if content, err = w.Finish(content); err != nil {
			t.Fatal(err)
		}
	}
	if got := slices.Compact(namesIn(append(content, "123"...))); !slices.Equal(got, []string{"t 0", "t 1"}) {
		t.Errorf("the names are %q", got)
	}
}

func TestARemoteSegmentStaysOnlyUntilATrimHasPassedItsMarker(t *testing.T) {
	for name, test := range map[string]struct {
		marker, deleted bool
		trim            int64
		prefix          string
		want            error
	}{
		"a trim past the record":  {trim: 1, want: ErrNotErased},
		"a trim up to the marker": {marker: true, trim: 1},
		"a trim past the marker":  {marker: true, trim: 2, want: ErrNotErased},
		"a trim in the backup":    {marker: true, trim: 1, prefix: backup.Prefix, want: ErrNotErased},
		"a deleted topic":         {marker: true, trim: 1, deleted: true, want: ErrNotErased},
	} {
		r := newJudgedRun(t, nil)
		r.store = memstore.New()
		h := r.live[0].all[0]
		e, header := h.add("key", nil, withheld)
		e.offset = 0
		var builder batch.Builder
		builder.Reset(batch.Options{})
		builder.Append(1, []byte(e.key), nil, header)
		segment, err := builder.Finish(nil)
		if err != nil {
			t.Fatal(err)
		}
		if test.marker {
			marker := batch.AppendMarker(nil, batch.Producer{}, 1, 0, false)
			batch.Stamp(marker, 1, 0)
			segment = append(segment, marker...)
		}
		if err := r.store.Put(r.ctx, test.prefix+"segment.log", bytes.NewReader(segment), int64(len(segment))); err != nil {
			t.Fatal(err)
		}
		h.confirmTrim(test.trim, time.Now())
		if test.deleted {
			r.live, r.deleted = nil, r.live
		}
		if err := r.searchStore(r.erasedRecords()); !errors.Is(err, test.want) {
			t.Errorf("after %s: got %v, want %v", name, err, test.want)
		}
	}
}
