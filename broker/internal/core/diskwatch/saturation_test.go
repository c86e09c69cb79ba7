package diskwatch

import (
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/log/diskturn"
)

func TestASaturatedDiskIsNamedWithItsUsers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		busy := new(diskturn.Disk)
		busy.Awaited(diskturn.Frame, 4096, time.Millisecond)
		for range 300 {
			busy.Awaited(diskturn.Frame, 100_000, 100*time.Millisecond)
			busy.Do(diskturn.RemoteStore, 200_000, func(int64) {})
			time.Sleep(100 * time.Millisecond)
		}
		found := Saturated(1, maps.All(map[string]*diskturn.Disk{"/busy": busy, "/idle": {}}))
		const want = "the disk of /busy on broker 1 is saturated by remote store (2.0 MB/s), producers (1.0 MB/s); " +
			"a durable write takes 100ms"
		if len(found) != 1 || found[0].Cause != want {
			t.Errorf("found %v", found)
		}
	})
}

func TestWorkThatFallsBehindOnASaturatedDiskIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		busy := new(diskturn.Disk)
		busy.Awaited(diskturn.Frame, 4096, time.Millisecond)
		for began := time.Now(); time.Since(began) < time.Minute; {
			busy.Awaited(diskturn.Frame, 100_000, 100*time.Millisecond)
			busy.Behind(diskturn.Replication, "a-0", time.Since(began).Milliseconds()*500)
			busy.Do(diskturn.Replication, 1<<30, func(int64) { time.Sleep(100 * time.Millisecond) })
		}
		found := Saturated(1, maps.All(map[string]*diskturn.Disk{"/busy": busy}))
		const want = "a durable write takes 100ms. That leaves too little for replication, whose backlog grows by 0.5 MB/s"
		if len(found) != 1 || !strings.HasSuffix(found[0].Cause, want) || !strings.Contains(found[0].Fix, "more bandwidth") {
			t.Errorf("found %v", found)
		}
	})
}
