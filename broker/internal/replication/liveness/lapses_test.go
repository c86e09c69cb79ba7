package liveness

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/core/cluster"
)

func TestBrokerThatKeepsFallingSilentStaysSuspectedOnlyBesideASteadyMajority(t *testing.T) {
	now := time.Now().Add(time.Hour) // however slowly the test runs
	for name, tc := range map[string]struct {
		own, third lapses
		thirdState State
		want       bool
	}{
		"unsteady":            {own: lapses{lapsesToHold, now}, want: true},
		"too few lapses":      {own: lapses{lapsesToHold - 1, now}},
		"steady again":        {own: lapses{lapsesToHold, time.Now().Add(-lapseHold)}},
		"all are unsteady":    {own: lapses{lapsesToHold, now}, third: lapses{1, now}},
		"the third one fails": {own: lapses{lapsesToHold, now}, thirdState: Down},
	} {
		m, third := New(Config{Timeout: timeout}), new(watch)
		third.current.Store(int32(tc.thirdState))
		m.watched.Store(&map[int32]*watch{2: {}, 3: third})
		m.lapses = map[int32]lapses{2: tc.own, 3: tc.third}
		if got := m.staysSilentLocked(2); got != tc.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

// A suspected broker can cause a change of controller. If that counted as another lapse, the suspicion would never end.
func TestChangeOfControllerIsNoLapse(t *testing.T) {
	run(t, serving, func(f *fixture) {
		const third = 3
		setEpoch := func(epoch int64) {
			f.register(epoch)
			f.cache.Update(func(s *cluster.Snapshot) {
				s.Brokers = append(s.Brokers, cluster.Broker{ID: third, Node: s.Brokers[0].Node})
			})
		}
		setEpoch(0) // only a controller knows epochs
		time.Sleep(timeout)
		f.Monitor.mu.Lock()
		f.lapses[other] = lapses{lapsesToHold, time.Now()}
		f.Monitor.mu.Unlock()
		time.Sleep(timeout)

		f.become(answeringLate)
		setEpoch(7)
		time.Sleep(lapseHold - 2*timeout)
		synctest.Wait()
		if state := f.State(other); state != Silent {
			f.t.Errorf("the new controller finds the broker %v", state)
		}
		setEpoch(0)
		time.Sleep(2 * timeout)
		synctest.Wait()
		if state := f.State(other); state != Healthy {
			f.t.Errorf("the broker is %v, although it has responded for %v", state, lapseHold)
		}
		f.become(serving)
		time.Sleep(timeout) // for the late responses
	})
}
