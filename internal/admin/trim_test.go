package admin

import (
	"testing"

	"gregor/log/skipped"
)

func TestCutStaysBeforeSkippedOffsets(t *testing.T) {
	const next = 2_000_000
	for _, c := range []struct{ start, below, wantStart, wantRecords int64 }{
		{start: 0, below: 50, wantStart: 50, wantRecords: 50},
		{start: 0, below: next, wantStart: 100, wantRecords: 100},
		{start: 100, below: next, wantStart: 100},
		{start: 500, below: next, wantStart: 500},
		{start: 100, below: next + 1, wantStart: next + 1, wantRecords: 1},
	} {
		var p Partition
		p.Start, p.End, p.Skips = c.start, next+10, skipped.Ranges{{From: 100, To: next}}
		if cut := cutOf(p, c.below); cut.NewStart != c.wantStart || cut.Records() != c.wantRecords || cut.below != c.below {
			t.Errorf("%+v: got %+v with %d records", c, cut, cut.Records())
		}
	}
}
