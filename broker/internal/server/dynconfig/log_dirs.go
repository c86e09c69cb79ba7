package dynconfig

import (
	"runtime"
	"slices"
)

// RecoveryThreads is how many logs are opened or closed at a time. Kafka's default would leave cores idle.
func (m *Manager) RecoveryThreads() int {
	return max(int(m.Current().RecoveryThreads), 2*runtime.GOMAXPROCS(0))
}

// Cordoned reports whether an entry of log.dirs is in cordoned.log.dirs (KIP-1066), and so gets no new partitions.
func (m *Manager) Cordoned(dir string) bool { return slices.Contains(m.Current().CordonedLogDirs, dir) }

// AllCordoned reports whether no log directory takes new partitions.
func (m *Manager) AllCordoned() bool {
	return !slices.ContainsFunc(m.Current().LogDirs, func(dir string) bool { return !m.Cordoned(dir) })
}
