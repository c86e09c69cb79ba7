package liveness

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
)

func (f *fixture) ownReach() *Reach {
	var resp kmsg.ApiVersionsResponse
	f.Tell(&resp)
	return reachIn(&resp)
}

func TestBrokerThatCannotReachThisOneIsSilent(t *testing.T) {
	run(t, serving, func(f *fixture) {
		f.reach.Store(&[]byte{0, 0, 0, 1, 1, 0, 0, 0, other, 0})
		time.Sleep(timeout / 2)
		if f.State(other) != Healthy {
			f.t.Error("a report counts at once, so a slow broker would move leaders")
		}
		time.Sleep(timeout)
		if f.State(other) != Silent || !slices.Equal(f.Unreached()[other], []int32{1}) || f.changes.Load() != 1 {
			f.t.Errorf("state %v, unreached %v, %d changes", f.State(other), f.Unreached(), f.changes.Load())
		}
		if own := f.ownReach(); own.Silent != nil {
			f.t.Errorf("this broker reports %v, which would keep both silent for ever", own)
		}
		f.reach.Store(&[]byte{0, 0, 0, 1, 0, 0, 0, 0, other, 0})
		time.Sleep(timeout / 2)
		if f.State(other) != Healthy || len(f.Unreached()) > 0 {
			f.t.Errorf("after the cut: state %v, unreached %v", f.State(other), f.Unreached())
		}
	})
}

func TestMalformedReachIsIgnored(t *testing.T) {
	run(t, serving, func(f *fixture) {
		f.reach.Store(&[]byte{0, 0, 0, 1, 1, 0})
		time.Sleep(3 * timeout)
		if f.State(other) != Healthy || f.ReachOf(other) != nil {
			f.t.Errorf("state %v, reach %v", f.State(other), f.ReachOf(other))
		}
	})
}

func TestNewControllerStillKnowsWhoIsSilent(t *testing.T) {
	run(t, serving, func(f *fixture) {
		f.register(0) // only a controller knows epochs
		time.Sleep(timeout)
		f.become(paused)
		time.Sleep(2 * timeout)
		f.register(7)
		time.Sleep(timeout / 2)
		synctest.Wait()
		if own := f.ownReach(); f.State(other) != Silent || !slices.Equal(own.Silent, []int32{other}) {
			f.t.Errorf("state %v, own report %v", f.State(other), own)
		}
	})
}

func TestChangeOfControllerDoesNotRenewTheTimeForAStart(t *testing.T) {
	run(t, paused, func(f *fixture) {
		f.after(startGrace/2, Healthy, 0)
		f.register(0) // only a controller knows epochs
		f.after(startGrace/2, Healthy, 0)
		f.after(2*timeout, Silent, 1)
	})
}

// An election that has passed over the broker is repeated only if the subscribers hear of the change.
func TestEndOfReportWithRegistrationIsAChange(t *testing.T) {
	run(t, serving, func(f *fixture) {
		f.reach.Store(&[]byte{0, 0, 0, 1, 1, 0, 0, 0, other, 0})
		f.after(2*timeout, Silent, 1)
		f.reach.Store(nil)
		f.become(paused) // the old registration reports nothing more
		f.register(2)
		f.after(timeout/2, Healthy, 2)
	})
}

func TestBrokerSaysThatNoControllerHasReachedIt(t *testing.T) {
	for _, informed := range []bool{false, true} {
		f := &fixture{t: t}
		f.cache.Set(&cluster.Snapshot{Self: 1, Brokers: []cluster.Broker{{ID: 1}}, Uninformed: !informed})
		f.Monitor = New(Config{Cluster: &f.cache, Timeout: timeout})
		if own := f.ownReach(); own.Uninformed == informed || own.Silent != nil {
			t.Errorf("a broker that is informed: %t reports %+v", informed, own)
		}
	}
}
