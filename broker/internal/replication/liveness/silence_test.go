package liveness

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"gregor/broker/internal/core/cluster"
)

const tick = timeout / ticksPerTimeout

// lastHeard returns a monitor that has not started, and whose brokers from 0 on have been silent for the given ticks.
func lastHeard(ticks ...int) *Monitor {
	cache := new(cluster.Cache)
	cache.Set(&cluster.Snapshot{Self: 100})
	m := New(Config{Cluster: cache, Timeout: timeout, Logger: slog.New(slog.DiscardHandler)})
	watched := map[int32]*watch{}
	for id, silence := range ticks {
		w := &watch{registration: registration{id: int32(id)}}
		w.allow(timeout - time.Duration(silence)*tick)
		watched[w.id] = w
	}
	m.watched.Store(&watched)
	return m
}

func silentBrokers(m *Monitor) (ids []int32) {
	for id := range int32(len(*m.watched.Load())) {
		if m.State(id) == Silent {
			ids = append(ids, id)
		}
	}
	return ids
}

func TestBrokersThatFallSilentTogetherAreReportedTogether(t *testing.T) {
	for _, ticks := range [][]int{{10, 7}, {10, 9, 8, 7}} {
		m := lastHeard(ticks...)
		var reports [][]int32
		m.Subscribe(func() { reports = append(reports, silentBrokers(m)) })
		for range 4 {
			m.countSilence(tick, tick)
		}
		if len(reports) != 1 || len(reports[0]) != len(ticks) {
			t.Errorf("after silences of %v ticks, the reports are %v", ticks, reports)
		}
	}
}

func TestSilenceOfAMinorityIsReportedAtOnce(t *testing.T) {
	for name, ticks := range map[string][]int{
		"one of two":                     {10},
		"one of three":                   {10, 2},
		"one of five, beside a late one": {10, 8, 2, 0},
		"a rack of six":                  {10, 8, 2, 1, 0},
		"a rack of nine":                 {10, 9, 8, 2, 2, 1, 1, 0},
	} {
		m := lastHeard(ticks...)
		if m.countSilence(tick, tick); !slices.Equal(silentBrokers(m), []int32{0}) {
			t.Errorf("%s: brokers %v are silent", name, silentBrokers(m))
		}
	}
}

func TestBrokersThatAreAlwaysLateDelayAReportByHalfATimeout(t *testing.T) {
	m := lastHeard(10, 8)
	for range ticksPerTimeout/2 + 1 {
		(*m.watched.Load())[1].allow(2 * tick)
		m.countSilence(tick, tick)
	}
	if !slices.Equal(silentBrokers(m), []int32{0}) {
		t.Errorf("brokers %v are silent", silentBrokers(m))
	}
}
