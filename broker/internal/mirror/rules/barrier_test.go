package rules

import "testing"

func TestBarrier(t *testing.T) {
	for _, c := range []struct {
		name               string
		ends               []int64 // of each round
		committed, decided int64
		passed             bool
	}{
		{"caught up", []int64{5}, 5, 5, true},
		{"behind", []int64{5, 5}, 4, 4, false},
		{"always behind a growing source", []int64{5, 9, 13}, 6, 6, true},
		{"a marker may be on its way", []int64{5}, 5, 3, false},
		{"the marker is not copied", []int64{5, 6}, 5, 3, false},
		{"a transaction stays open", []int64{5, 6, 7}, 6, 3, true},
		{"no leader at the source", []int64{-1, -1}, 5, 5, false},
		{"the leader is back", []int64{-1, 5}, 5, 5, true},
	} {
		b := Barrier{Ends: map[string][]int64{"t": {c.ends[0]}}}
		for _, end := range c.ends[1:] {
			b.Observe(map[string][]int64{"t": {end}}, func(string) bool { return true })
		}
		reports := map[string]Reports{"t": {{Verified: true, HighWatermark: c.committed, LastStable: c.decided}}}
		if passed := b.Lacking(reports) == ""; passed != c.passed {
			t.Errorf("%s: passed is %v", c.name, passed)
		}
		reports["t"][0].Verified = false
		if b.Lacking(reports) == "" {
			t.Errorf("%s: a log that was not compared has passed", c.name)
		}
	}
}
