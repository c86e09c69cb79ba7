package topicview

import (
	"slices"
	"testing"
	"time"
)

func TestAnOlderWriteDoesNotStandInForAnUnknownOne(t *testing.T) {
	old, recent := Usage{Records: 1, LastWrite: time.Now().Add(-time.Hour)}, Usage{Records: 1, LastWrite: time.Now()}
	undated, empty := Usage{Records: 1}, Usage{}
	for name, c := range map[string]struct {
		parts []Usage
		want  time.Time
	}{
		"beside an empty partition": {[]Usage{old, empty}, old.LastWrite},
		"beside undated records":    {[]Usage{old, undated, old}, time.Time{}},
		"a topic in use":            {[]Usage{old, undated, recent}, recent.LastWrite},
	} {
		for range 2 {
			var sum Usage
			for _, part := range c.parts {
				sum.add(part)
			}
			if !sum.LastWrite.Equal(c.want) {
				t.Errorf("%s: got %v, want %v", name, sum.LastWrite, c.want)
			}
			slices.Reverse(c.parts)
		}
	}
}
