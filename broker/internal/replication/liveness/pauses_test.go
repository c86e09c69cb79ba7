package liveness

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol"
)

func tellPaused(r *kmsg.ApiVersionsResponse) { r.UnknownTags.Set(protocol.PausedTag, []byte{1}) }

// holdAfter interrupts the other broker, and returns for how long it is then kept out, in steps of firstPauseHold.
func (f *fixture) holdAfter(interruption behaviour, epoch int64) (steps int) {
	f.become(interruption)
	time.Sleep(2 * timeout)
	f.register(epoch)
	time.Sleep(timeout / 2)
	f.become(serving)
	time.Sleep(timeout)
	for ; f.Pausing(other); steps++ {
		if p := f.Problems(); len(p) != 1 || p[0].Kind.Name != "broker_pausing" {
			f.t.Errorf("the problems are %+v", p)
		}
		time.Sleep(firstPauseHold)
	}
	return steps
}

func TestBrokerThatKeepsPausingReturnsLaterEachTime(t *testing.T) {
	run(t, serving, func(f *fixture) {
		f.tell.Store(new(tellPaused))
		for i, want := range []int{0, 1, 2, 4} {
			if got := f.holdAfter(paused, int64(1+i/2)); got != want { // the third pause ends its session
				f.t.Errorf("pause %d: kept out for %d steps, want %d", i+1, got, want)
			}
		}
		time.Sleep(pauseMemory)
		if f.holdAfter(paused, 2) != 0 || len(f.Problems()) > 0 {
			f.t.Error("old pauses are not forgotten")
		}
	})
}

func TestPauseNeedsBothWitnesses(t *testing.T) {
	for name, tc := range map[string]struct {
		interruption behaviour
		tells        bool
	}{
		"restart on a busy machine": {killed, true}, "cut or power cut": {paused, false}, "pause of all": {serving, true},
	} {
		run(t, serving, func(f *fixture) {
			if tc.tells {
				f.tell.Store(new(tellPaused))
			}
			for range 3 {
				if f.holdAfter(tc.interruption, 1) != 0 || f.standstill.recent() {
					f.t.Errorf("a %s counts as a pause", name)
				}
			}
		})
	}
}

func TestStandstillIsToldBeforeAndAfterTheLateTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s standstill
		s.expect(time.Now().Add(timeout))
		time.Sleep(2 * timeout)
		before := s.recent()
		s.expect(time.Time{})
		after := s.recent()
		time.Sleep(standstillMemory)
		if !before || !after || s.recent() {
			t.Errorf("before the tick %v, after it %v, much later %v", before, after, s.recent())
		}
	})
}
