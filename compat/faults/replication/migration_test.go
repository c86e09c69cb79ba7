package replication

import (
	"testing"
	"time"

	"gregor/compat/internal/long"
)

// TestRollingMigration replaces three Apache Kafkas under load by gregors, one by one, and then the gregors by Kafkas.
// Each gregor starts on the directory and with the settings file of the Kafka before it.
//
// The controller goes last, so on the way there Kafka controls one gregor and then two, and on the way back gregor
// controls one Kafka and then two. Every broker leads a third of the partitions and follows the rest.
func TestRollingMigration(t *testing.T) {
	long.Only(t)
	for _, version := range []string{"3.9.1", "2.8.2"} {
		t.Run(version, func(t *testing.T) { migrate(t, version) })
	}
}

func migrate(t *testing.T, version string) {
	c := startCluster(t, clusterConfig{software: version, store: startZooKeeper(t, 18*time.Second), options: asInProduction()})
	defer c.close()
	l := startLoad(c, pace())
	for _, software := range []string{gregor, version} {
		controller := c.node(c.awaitHealthy().controller)
		for _, n := range append(c.others(controller), controller) {
			c.note("%v becomes %s, under controller %d", n, software, c.awaitHealthy().controller)
			n.stop()
			n.start(software)
			c.note("  in sync after %v", l.awaitRecovery())
			began := time.Now()
			c.moveLeaders()
			c.note("  all partitions reassigned and their preferred leaders elected in %v", time.Since(began).Round(time.Millisecond))
			l.awaitRecovery()
			// Under Kafka 2.8 the broker sometimes gets no leaders back;
			// see "Beside Apache Kafka" in docs/reference/zookeeper.md.
			if software == gregor && version != "2.8.2" && n == c.others(controller)[0] {
				l.replaceDisk(n)
			}
		}
	}
	l.finish()
	l.requireNoFailures()
}

// replaceDisk has a gregor copy everything from Kafka leaders, under a Kafka controller.
func (l *load) replaceDisk(n *node) {
	l.cluster.t.Helper()
	n.stop()
	wipe(n)
	n.start(gregor)
	l.cluster.note("  wiped, and in sync again after %v", l.awaitRecovery())
	l.cluster.awaitPreferredLeaders()
}

// requireNoFailures fails the test if a transaction or an offset commit failed. A failed record is always a violation.
func (l *load) requireNoFailures() {
	l.cluster.t.Helper()
	for _, what := range []string{failedTransactions, failedCommits} {
		if n := l.counts[what]; n > 0 {
			l.cluster.t.Errorf("%s: %d; the last errors: %q", what, n, l.lastErrors)
		}
	}
}
