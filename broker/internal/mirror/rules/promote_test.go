package rules

import (
	"testing"
	"time"
)

func TestStillReads(t *testing.T) {
	const quiet = 5 * time.Second
	now := time.Now()
	for name, c := range map[string]struct {
		position            int64
		committed, produced time.Duration // ago
		want                bool
	}{
		"working":               {2, 0, time.Hour, true},
		"between two commits":   {2, quiet + time.Second, time.Hour, true},
		"has just got a record": {2, time.Hour, quiet, true},
		"stands below the end":  {2, 2 * quiet, 2 * quiet, false},
		"has reached the end":   {3, 0, quiet, false},
	} {
		positions := Ends{[]int64{7, c.position}, now.Add(-c.committed)}
		ends := Ends{[]int64{7, 3}, now.Add(-c.produced)}
		if got := StillReads(positions, ends, now, quiet); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
