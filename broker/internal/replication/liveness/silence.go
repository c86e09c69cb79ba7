package liveness

import (
	"slices"
	"time"
)

// countSilence adds a tick, which in fact took elapsed, to the silence of every broker.
func (m *Monitor) countSilence(tick, elapsed time.Duration) {
	var expired []*watch
	for _, w := range *m.watched.Load() {
		if elapsed > m.conf.Timeout/2 {
			w.allow(m.conf.Timeout) // this process stood still, and may not have sent its heartbeats
		} else if w.patience.Add(-int64(tick)) < 0 {
			expired = append(expired, w)
		}
	}
	if len(expired) > 0 && m.mostAreFallingSilent() {
		expired = slices.DeleteFunc(expired, func(w *watch) bool { return w.patience.Load() > -int64(m.conf.Timeout/2) })
	}
	m.setState(Silent, expired...)
}

// mostAreFallingSilent reports whether a majority of the cluster is overdue, and some of it not yet for a whole timeout.
// This broker is then probably the one that is cut off. If it suspected the others one at a time, it would take the
// first out of ISRs and leaderships, in favour of those that are just as silent.
func (m *Monitor) mostAreFallingSilent() bool {
	watched := *m.watched.Load()
	var overdue, expired int
	for _, w := range watched {
		switch patience := time.Duration(w.patience.Load()); {
		case patience < 0:
			expired++
		case patience < m.conf.Timeout/2:
			overdue++
		}
	}
	return overdue > 0 && overdue+expired > (len(watched)+1)/2
}
