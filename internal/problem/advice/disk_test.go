package advice

import (
	"strings"
	"testing"
)

func TestDiskFix(t *testing.T) {
	for name, c := range map[string]struct {
		disk        Disk
		says, omits string
	}{
		"closed segments": {Disk{Needed: 2, Topics: 90, Other: 7}, "retention.ms or retention.bytes", "other programs"},
		"one segment":     {Disk{Needed: 2, Topics: 90, Largest: OneSegment}, "frees nothing", "or retention.bytes"},
		"few segments":    {Disk{Needed: 2, Topics: 90, Largest: FewSegments}, "too little", "or retention.bytes"},
		"compacted":       {Disk{Needed: 2, Topics: 90, Largest: Untrimmable}, "delete it", "gregor topic trim"},
		"only others":     {Disk{Needed: 2, Topics: 1, Other: 96}, "other programs", "retention"},
		"mostly others":   {Disk{Needed: 2, Topics: 7, Other: 90}, "remove some. Otherwise, choose", "frees nothing"},
	} {
		if got := c.disk.Fix(); !strings.Contains(got, c.says) || strings.Contains(got, c.omits) {
			t.Errorf("%s: want %q without %q, got: %s", name, c.says, c.omits, got)
		}
	}
}
