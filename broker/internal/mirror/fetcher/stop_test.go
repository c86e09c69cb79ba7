package fetcher

import (
	"testing"
	"time"

	"gregor/broker/internal/replication/isr"
	"gregor/internal/protocol/mirrorapi"
)

// A follower may have copied more from an earlier leader, and would keep that if it were elected.
func TestStopWithoutAMarkerWaitsForEveryFollower(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.led.Replicas, w.led.ISR = []int32{1, 2}, []int32{1, 2}
		w.state.State, w.state.StoresForks = mirrorapi.Stopping, true
		w.start()
		if w.report(0).Stopped {
			w.t.Fatal("stopped before the follower had fetched")
		}
		f := isr.Fetch{Replica: 2, BrokerEpoch: isr.Unknown, LeaderEpoch: w.led.LeaderEpoch}
		w.must(w.partition(0).NoteFetch(f, time.Now()))
		if r := w.report(0); !r.Stopped || r.End != 0 {
			w.t.Fatalf("got %+v", r)
		}
	})
}
