package integration_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs/faultfs"
)

// These tests restore the metadata after a kill has kept a change from the ledger, or while the broker that has noted
// the change is down.

// freezeLedger returns a function that kills a broker and takes back what it has noted meanwhile.
func (c restoredCluster) freezeLedger(id int32) (kill func()) {
	file := filepath.Join(c.Dirs[id], "gregor-replicas.ledger")
	before, err := os.ReadFile(file)
	return func() {
		c.Brokers[id].Kill()
		if err != nil {
			brokertest.Must(c.T, os.RemoveAll(file))
		} else {
			brokertest.Must(c.T, os.WriteFile(file, before, 0o600))
		}
	}
}

func (c restoredCluster) awaitNote(id int32, text string) {
	c.T.Helper()
	waittest.For(c.T, func() bool {
		data, _ := os.ReadFile(filepath.Join(c.Dirs[id], "gregor-replicas.ledger"))
		return bytes.Contains(data, []byte(text))
	})
}

func (c restoredCluster) editState(edit func(*meta.PartitionState)) {
	state := c.State("t", 0)
	edit(&state)
	op := meta.SetOp(meta.PartitionStatePath("t", 0), state.Encode(), meta.AnyVersion)
	brokertest.Must(c.T, c.ZooKeeper.Multi(c.T.Context(), op))
}

// hasCopy reports whether one of a broker's files that match a pattern has a value.
func (c restoredCluster) hasCopy(id int32, pattern, value string) bool {
	files, _ := filepath.Glob(filepath.Join(c.Dirs[id], pattern))
	return slices.ContainsFunc(files, func(file string) bool {
		data, _ := os.ReadFile(file)
		return bytes.Contains(data, []byte(value))
	})
}

// wantReported waits until a value is set aside and reported. A log is kept in place instead if its high watermark was
// checkpointed.
func (c restoredCluster) wantReported(id int32, value string) {
	c.T.Helper()
	waittest.For(c.T, func() bool {
		return c.hasCopy(id, "*-stray/*.log", value) && c.reports(id, "records_set_aside") || c.disputes(id, value)
	})
}

func (c restoredCluster) reports(id int32, kind string) bool {
	return strings.Contains(healthReport(c.Brokers[id]), kind)
}

func (c restoredCluster) disputes(id int32, value string) bool {
	return c.reports(id, "disputed_records") && c.hasCopy(id, "t-0/*.log", value)
}

func TestLedgerHasARetentionBeforeItIsAcknowledged(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b, faults := brokertest.StartFaulty(t, dir)
		b.Dial().CreateTopic("t", 1)
		slow := make(chan struct{})
		faults.Add(faultfs.Rule{Kind: faultfs.Sync, Path: "gregor-retention.ledger", Block: slow})
		time.AfterFunc(200*time.Millisecond, func() { close(slow) })
		b.Dial().SetTopicConfig("t", "retention.ms", "-1")
		if data, err := os.ReadFile(filepath.Join(dir, "gregor-retention.ledger")); !bytes.Contains(data, []byte(`"-1"`)) {
			t.Fatalf("the ledger has %q: %v", data, err)
		}
	})
}

func TestLedgerOnABadDiskBlocksNoChange(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		hung := make(chan struct{})
		release := sync.OnceFunc(func() { close(hung) })
		defer release()
		for _, rule := range []faultfs.Rule{{Err: syscall.ENOSPC}, {Block: hung}} {
			dir := t.TempDir()
			b, faults := brokertest.StartFaulty(t, dir)
			b.Dial().CreateTopic("t", 1)
			rule.Kind, rule.Path = faultfs.Write, "gregor-retention.ledger"
			repair := faults.Add(rule)
			b.Dial().SetTopicConfig("t", "retention.ms", "2000")
			b.Dial().SetTopicConfig("t", "retention.ms", "1000")
			if report := healthReport(b); !strings.Contains(report, "retention_unprotected") {
				t.Fatalf("the health report is %q", report)
			}

			repair()
			if rule.Block != nil {
				release()
			}
			waittest.For(t, func() bool {
				data, _ := os.ReadFile(filepath.Join(dir, rule.Path))
				return bytes.Contains(data, []byte(`"1000"`)) && healthReport(b) == ""
			})
		}
	})
}

func TestLedgerMissesANewReplica(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startForRestore(t, 0)
		backup, kill := c.backUp(), c.freezeLedger(1)
		c.moveTo(1)
		c.produce("second")
		kill()
		c.restore(backup)
		c.editState(func(s *meta.PartitionState) { s.LeaderEpoch = 50 })
		c.start(0, 1)
		if !c.hasCopy(1, "*-stray/*.log", "second") || !c.reports(1, "-stray") {
			t.Fatal("the log is not set aside and reported")
		}
	})
}

func TestReplicaMovedDuringAnUpgradeIsReported(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startForRestore(t, 0, 1)
		c.Brokers[1].Stop()
		brokertest.Must(t, os.Remove(filepath.Join(c.Dirs[1], "gregor-replicas.ledger")))
		c.WaitForISR("t", 0, 0)
		c.moveTo(0)
		c.start(1)
		stray := strayOf(t, c.Dirs[1], "t-0")
		if !c.reports(1, stray) || c.reports(1, "records_set_aside") {
			t.Fatalf("%s is not reported as moved", stray)
		}
		brokertest.Must(t, os.RemoveAll(stray))
		waittest.For(t, func() bool { return !c.reports(1, stray) })
	})
}

func TestLedgerMissesAnElection(t *testing.T) {
	failOver := func(t testing.TB) restoredCluster {
		c := startForRestore(t, 0, 1)
		kill := c.freezeLedger(1)
		backup := c.backUp()
		c.Brokers[0].Stop()
		c.WaitForISR("t", 0, 1)
		c.produce("second")
		kill()
		c.restore(backup)
		return c
	}
	brokertest.Subtest(t, "the newer replica starts first", func(t testing.TB) {
		c := failOver(t)
		c.start(1, 0)
		wantValues(t, c.WaitForISR("t", 0, 0, 1), "t", "first", "second")
	})
	brokertest.Subtest(t, "the leader epoch is repeated", func(t testing.TB) {
		c := failOver(t)
		c.editState(func(s *meta.PartitionState) { s.ISR = []int32{0} })
		c.start(0)
		c.produce("other")
		c.start(1)
		c.wantReported(1, "second")
	})
	brokertest.Subtest(t, "the repeated epoch has nothing committed", func(t testing.TB) {
		c := failOver(t)
		c.editState(func(s *meta.PartitionState) { s.ISR = []int32{0} })
		c.start(0)
		leader := c.Leader("t", 0)
		leader.Dial().SetTopicConfig("t", "min.insync.replicas", "2")
		leader.Partition("t", 0).Log.LimitHighWatermark(0)
		other := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("key", "other", kafkatest.NowMillis()))
		kafkatest.Do[*kmsg.ProduceResponse](leader.Dial(), 9, kafkatest.ProduceRequest("t", 0, 1, other))
		c.start(1)
		c.wantReported(1, "second")
	})
	brokertest.Subtest(t, "the leader epoch has passed", func(t testing.TB) {
		c := failOver(t)
		c.editState(func(s *meta.PartitionState) { s.LeaderEpoch, s.UncleanEpoch = 50, new(int32) })
		c.start(0)
		c.WaitForISR("t", 0, 0)
		c.produce("other")
		c.start(1)
		waittest.For(t, func() bool { return c.hasCopy(1, "t-0/*.unconfirmed", "second") || c.disputes(1, "second") })
	})
}

func TestLedgerMissesAnElectionWithoutARestore(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startForRestore(t, 0, 1)
		kill := c.freezeLedger(1)
		c.Brokers[0].Stop()
		c.WaitForISR("t", 0, 1)
		c.produce("second")
		c.start(0)
		c.WaitForISR("t", 0, 0, 1)
		kill()
		c.WaitForISR("t", 0, 0)
		c.start(1)
		c.WaitForISR("t", 0, 0, 1)
		wantHealthy(t, c.Brokers[1])
	})
}

// shrinkAndRestore has broker 1 commit "second" alone, under the leader epoch of the backup. Broker 0 then leads.
func shrinkAndRestore(t testing.TB, noted bool, config ...string) restoredCluster {
	c := restoredCluster{brokertest.NewCluster(t, 2, "controlled.shutdown.enable", "false").OnZooKeeper().StartAll()}
	c.CreateTopic("t", []int32{1, 0}, config...)
	c.produce("first")
	kill := c.freezeLedger(1)
	backup := c.backUp()
	c.Brokers[0].Replicas().Deactivate(c.Brokers[0].Partition("t", 0))
	p := c.Brokers[1].Partition("t", 0)
	p.SetISR(p.LeaderEpoch(), p.Leadership().PartitionEpoch+1, []int32{1})
	c.produce("second")
	if noted {
		c.awaitNote(1, "shrunk")
		kill = c.Brokers[1].Kill
	}
	kill()
	c.restore(backup)
	c.start(0)
	c.WaitForISR("t", 0, 0)
	c.produce("other")
	return c
}

func TestLedgerMissesASmallerISR(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := shrinkAndRestore(t, false)
		c.start(1)
		waittest.For(t, func() bool { return c.hasCopy(1, "t-0/*.unconfirmed", "second") || c.disputes(1, "second") })
	})
}

func TestOthersActOnAnOldISR(t *testing.T) {
	for name, act := range map[string]func(restoredCluster){
		"they write":            func(restoredCluster) {},
		"they move the replica": func(c restoredCluster) { c.moveTo(0) },
		"they elect uncleanly": func(c restoredCluster) {
			c.Brokers[0].Stop()
			c.editState(func(s *meta.PartitionState) { s.UncleanEpoch = nil })
			c.start(0)
		},
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			c := shrinkAndRestore(t, true)
			act(c)
			c.start(1)
			c.wantReported(1, "second")
		})
	}
}

func TestOthersActOnAnOldRetention(t *testing.T) {
	produceOld := func(c restoredCluster, value string) {
		record := kafkatest.NewRecord("key", value, time.Now().AddDate(-1, 0, 0).UnixMilli())
		c.Leader("t", 0).Dial().Produce("t", 0, kafkatest.Batch(c.T, batch.None, record))
	}
	set := func(c restoredCluster, key, value string) { c.Brokers[0].Dial().SetTopicConfig("t", key, value) }
	awaitStart := func(c restoredCluster, start int64) {
		waittest.Until(c.T, func() error { return waittest.Equal(c.Leader("t", 0).Partition("t", 0).Log.StartOffset(), start) })
	}
	for name, act := range map[string]func(restoredCluster){
		"they delete":            func(restoredCluster) {},
		"they repeat the change": func(c restoredCluster) { set(c, "retention.ms", "-1") },
		"the version catches up": func(c restoredCluster) { set(c, "max.message.bytes", "5000") },
		"they delete beyond the end": func(c restoredCluster) {
			produceOld(c, "later")
			awaitStart(c, 2)
		},
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			c := restoredCluster{brokertest.NewCluster(t, 3, "controlled.shutdown.enable", "false",
				"log.initial.task.delay.ms", "3600000").OnZooKeeper().StartAll()}
			c.CreateTopic("t", []int32{0, 1})
			produceOld(c, "precious")
			c.awaitNote(1, "t-0")
			backup := c.backUp()
			c.Brokers[2].Stop()
			c.Brokers[0].Stop()
			c.WaitForISR("t", 0, 1).Dial().SetTopicConfig("t", "retention.ms", "-1")
			c.awaitNote(1, meta.TopicConfigPath("t"))
			c.restore(backup)
			c.StartWith(0, broker.Config{}, "log.initial.task.delay.ms", "0", "log.retention.check.interval.ms", "20")
			c.start(2) // retention needs a second clock
			awaitStart(c, 1)
			act(c)
			c.start(1)
			c.WaitForISR("t", 0, 0, 1)
			if held := c.reports(1, "retention_held"); held == (name == "they repeat the change") {
				t.Errorf("retention is held: %t", held)
			}
			set(c, "retention.ms", "-1")
			c.wantReported(1, "precious")

			c.CreateTopic("recovered", []int32{1}, "retention.ms", "-1")
			waittest.For(t, func() bool { return c.Brokers[1].Partition("t", 0).Log.StartOffset() > 0 })
			c.Brokers[1].Stop()
			moveIn(t, strayOf(t, c.Dirs[1], "t-0"))
			c.start(1)
			wantValues(t, c.Leader("recovered", 0), "recovered", "precious")
			wantHealthy(t, c.Brokers[1])
		})
	}
}

func TestLedgerOfOneBrokerHoldsTheRetentionOfAll(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startForRestore(t, 0)
		backup := c.backUp()
		c.Brokers[0].Kill()
		c.Brokers[1].Dial().SetTopicConfig("t", "retention.ms", "-1")
		c.restore(backup)
		c.start(0, 1)
		waittest.For(t, func() bool { return c.reports(0, "gregor topic alter t -c retention.ms=-1") })
		const hold = "/gregor/ledger/holds/%2Fconfig%2Ftopics%2Ft"
		if topic := c.Brokers[0].Topic("t"); !topic.CleanupHeld(topic.Config()) || !c.Brokers[0].Exists(hold) {
			t.Fatal("the cleanup is not held")
		}
		c.Brokers[1].Stop()
		c.Brokers[0].Dial().SetTopicConfig("t", "retention.ms", "-1")
		waittest.For(t, func() bool { return !c.Brokers[0].Exists(hold) })
		c.start(1)
		wantHealthy(t, c.Brokers[0])
		wantHealthy(t, c.Brokers[1])
	})
}

func TestOthersActOnAnOldAssignment(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startForRestore(t, 0)
		backup := c.backUp()
		c.moveTo(1)
		c.produce("second")
		c.restore(backup)
		c.start(0)
		c.produce("other")
		c.start(1)
		c.wantReported(1, "second")
	})
}

func TestOthersActOnAForgottenTopic(t *testing.T) {
	for name, noted := range map[string]bool{"noted": true, "no ledger entry": false} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			c := startForRestore(t, 0)
			backup, kill := c.backUp(), c.freezeLedger(1)
			c.CreateTopic("new", []int32{1})
			produceValue(t, c.Leader("new", 0), "new", 0, "kept")
			c.awaitNote(1, "new-0")
			if !noted {
				kill()
			}
			c.restore(backup)
			c.start(0)
			node := `{"version":3,"topic_id":"AQEBAQEBAQEBAQEBAQEBAQ","partitions":{"0":[0,1]}}`
			c.Brokers[0].Change(meta.CreateOp(meta.TopicPath("new"), []byte(node), meta.Persistent))
			waittest.For(t, func() bool { return c.Brokers[0].Exists(meta.PartitionStatePath("new", 0)) })
			c.start(1)
			c.wantReported(1, "kept")
		})
	}
}
