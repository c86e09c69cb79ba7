package adopt

import (
	"slices"
	"testing"
)

func TestProgressCoversAllPartitions(t *testing.T) {
	f := newFixture(t)
	var got [][2]int64
	f.inspect(Options{Full: true, Progress: func(done, total int64) { got = append(got, [2]int64{done, total}) }})
	size := int64(len(f.batch(0, 7, 3)))
	if want := [][2]int64{{size, 2 * size}, {2 * size, 2 * size}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
