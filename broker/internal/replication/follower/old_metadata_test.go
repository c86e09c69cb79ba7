package follower

import (
	"testing"

	"gregor/log/batch"
)

func TestCompactionIsNoContradiction(t *testing.T) {
	for name, tc := range map[string]struct {
		ours batch.Header
		want bool
	}{
		"other records":          {batch.Header{LastDelta: 2, Count: 3}, true},
		"other records are left": {batch.Header{LastDelta: 2, Count: 1}, false},
		"another delete horizon": {batch.Header{LastDelta: 2, Count: 3, Attributes: batch.AttrDeleteHorizon}, false},
	} {
		theirs := tc.ours
		theirs.CRC++
		if got := contradicts(theirs, tc.ours); got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
