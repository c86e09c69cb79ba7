package liveness

import (
	"testing"
	"time"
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
