package liveness

import (
	"gregor/broker/internal/core/diskwatch"
	"gregor/internal/problem"
)

// Storage returns what a broker, which may be this one, has last reported of its disks.
func (m *Monitor) Storage(id int32) diskwatch.Report { return m.Troubled()[id] }

// Troubled returns the reports of the brokers whose disks do not simply work. The map must not be modified.
func (m *Monitor) Troubled() map[int32]diskwatch.Report {
	if m == nil {
		return nil
	}
	return *m.troubled.Load()
}

// Fit reports whether a broker may be given partitions: it is not suspected, and its disks have no fault and are not
// recovering from one. It does not say whether the broker is registered.
func (m *Monitor) Fit(id int32) bool {
	return m.State(id) == Healthy && m.Storage(id).Level < diskwatch.Recovering
}

// Replaceable reports whether a broker cannot store records, or only slowly, while the disks of another one work.
func (m *Monitor) Replaceable(id int32) bool { return m.Storage(id).Impaired() && m.anotherWorks(id) }

// anotherWorks reports whether the disks of a broker other than id work.
func (m *Monitor) anotherWorks(id int32) bool {
	s := m.conf.Cluster.Snapshot()
	if id != s.Self && m.conf.Disks.Report().Level == diskwatch.Working {
		return true
	}
	for _, w := range *m.watched.Load() {
		if r := w.report.Load(); r != nil && r.Level == diskwatch.Working && w.state() == Healthy && s.IsLive(w.id) {
			return true
		}
	}
	return false
}

// Problems is a health check. The controller names the brokers that have lost their registration to their disks, because
// clients no longer find those to ask them. A broker that keeps pausing is named by all that have seen it.
func (m *Monitor) Problems() (problems []problem.Problem) {
	if m == nil {
		return nil
	}
	s := m.conf.Cluster.Snapshot()
	for id, w := range *m.watched.Load() {
		if w.padding.lost() {
			problems = append(problems, m.largePacketsProblem(id))
		}
		if m.Pausing(id) {
			problems = append(problems, pausingProblem(id))
		}
		if r := w.storage(); r.Faulty() && s.Controller == s.Self && !s.IsLive(id) {
			problems = append(problems, problem.List{r.Problem(id)}.OfAnotherBroker()...)
		}
	}
	return problems
}

func (w *watch) storage() diskwatch.Report {
	if r := w.report.Load(); r != nil {
		return *r
	}
	return diskwatch.Report{}
}

// stalled reports whether the broker responds, and says that it cannot store records.
func (w *watch) stalled() bool { return w.state() == Healthy && w.storage().Faulty() }

// sharePaces gives this broker's disks the paces of the brokers that respond.
func (m *Monitor) sharePaces() {
	var paces []diskwatch.Pace
	for _, w := range *m.watched.Load() {
		if p := w.pace.Load(); p != nil && *p != (diskwatch.Pace{}) && w.state() == Healthy {
			paces = append(paces, *p)
		}
	}
	m.conf.Disks.SetPeers(paces)
}

// setStorage records the report in a response.
func (m *Monitor) setStorage(w *watch, next diskwatch.Report) {
	if next.Level == diskwatch.Slow {
		m.conf.Disks.Probe() // an idle broker must not take over if its own disk has the same fault
	}
	before := w.storage()
	if w.report.Load() != nil && next == before {
		return
	}
	w.report.Store(&next)
	m.storageChanged(before, next)
	logger := m.conf.Logger.With("broker", w.id, "address", w.address)
	if next.Faulty() && !before.Faulty() {
		logger.Warn("broker cannot store records; its own log has the details", "cause", next.Cause)
	} else if before.Faulty() && !next.Faulty() {
		logger.Info("broker can store records again")
	}
}

// storageChanged follows a change of any broker's report. Disks that are slow now and then concern nobody, unless one of
// them could take over from a broker with a fault.
func (m *Monitor) storageChanged(before, after diskwatch.Report) {
	m.mu.Lock()
	subscribers, troubled := m.subscribers, m.collectTroubledLocked()
	m.mu.Unlock()
	matters := max(before.Level, after.Level) > diskwatch.Slow
	for _, r := range troubled {
		matters = matters || r.Faulty()
	}
	if matters {
		m.Refresh()
		notify(subscribers)
	}
}

// collectTroubledLocked brings the result of Troubled up to date, which the controller reads for every partition.
func (m *Monitor) collectTroubledLocked() map[int32]diskwatch.Report {
	troubled := map[int32]diskwatch.Report{}
	if own := m.conf.Disks.Report(); own.Level != diskwatch.Working {
		troubled[m.conf.Cluster.Snapshot().Self] = own
	}
	for id, w := range *m.watched.Load() {
		if r := w.storage(); r.Level != diskwatch.Working {
			troubled[id] = r
		}
	}
	m.troubled.Store(&troubled)
	return troubled
}
