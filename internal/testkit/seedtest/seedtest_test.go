package seedtest

import (
	"slices"
	"testing"
)

func TestEnvironmentChoosesSeeds(t *testing.T) {
	for _, test := range []struct {
		first, count string
		want         []uint64
	}{
		{"", "", []uint64{0, 1}},
		{"70", "", []uint64{70, 71}},
		{"", "3", []uint64{0, 1, 2}},
		{"70", "1", []uint64{70}},
	} {
		t.Setenv(firstVariable, test.first)
		t.Setenv(countVariable, test.count)
		if got := slices.Collect(Range(t, 2)); !slices.Equal(got, test.want) {
			t.Errorf("first %q, count %q: got %v, want %v", test.first, test.count, got, test.want)
		}
	}
}
