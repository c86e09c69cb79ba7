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

func TestGeneratorsFollowTheSeed(t *testing.T) {
	draw := func(seed string) [2]uint64 {
		t.Setenv(firstVariable, seed)
		return [2]uint64{Rand(t).Uint64(), Noise(t).Uint64()}
	}
	first, again, other := draw("7"), draw("7"), draw("8")
	if first != again || first[0] == other[0] || first[1] == other[1] {
		t.Errorf("seed 7 gives %v and then %v, and seed 8 gives %v", first, again, other)
	}
}
