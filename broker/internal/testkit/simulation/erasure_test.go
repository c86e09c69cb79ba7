//go:build simulation

package simulation

import (
	"slices"
	"testing"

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
