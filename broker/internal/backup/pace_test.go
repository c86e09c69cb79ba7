package backup

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/backup/extents"
)

func TestRewritesKeepUpWithTheNewRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pace rewritePace
		for range 20 {
			pace.addTails([]*extents.Copy{{Stored: extents.List{{Size: 250e6}}}})
			time.Sleep(5 * time.Second)
		}
		if rate := pace.rate(roundBytes); rate < 60e6 || rate > 100e6 {
			t.Errorf("at 50 MB/s, a rewrite gets %d bytes a second", rate)
		}
	})
}
