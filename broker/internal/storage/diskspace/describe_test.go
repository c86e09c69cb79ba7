package diskspace

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Nobody must be told to give up records at once for space that is on its way back.
func TestStopForDeletedFilesSaysToWaitFirst(t *testing.T) {
	for _, c := range []struct {
		name       string
		deleted    int64
		later      time.Duration
		saysToWait bool
	}{
		{name: "enough is being removed", deleted: 20 << 20, saysToWait: true},
		{name: "too little is being removed", deleted: 1 << 20},
		{name: "the space is overdue", deleted: 20 << 20, later: settleTime},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t, time.Hour, 0, 90<<20) // as with snapshots, the space does not come back
			m.delete(c.deleted)
			for m.produce(64 << 10) {
			}
			time.Sleep(c.later)
			m.measure()
			text := m.stop.Err().Error()
			if strings.Contains(text, "wait a minute") != c.saysToWait || !strings.Contains(text, "make the disk larger") {
				t.Errorf("%s, and producers get %q", c.name, text)
			}
		})
	}
}
