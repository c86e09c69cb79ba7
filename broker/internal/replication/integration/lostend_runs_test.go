package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/replication/lostend"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/skipped"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

const defaultFlush = "log.flush.interval.messages"

// machine runs one single broker after the other on the same directory.
type machine struct {
	*brokertest.Broker
	t      testing.TB
	dir    string
	boots  int
	faults *faultfs.FS
}

func startMachine(t testing.TB, settings ...string) *machine {
	m := &machine{t: t, dir: t.TempDir()}
	m.start(settings...)
	return m
}

func (m *machine) start(settings ...string) {
	m.faults = faultfs.New(vfs.OS())
	m.startOnFaults(settings...)
}

func (m *machine) startOnFaults(settings ...string) {
	b := brokertest.New(m.t, broker.Config{FS: m.faults}, m.dir, append(kafkatest.QuickGroups(), settings...)...)
	m.Broker = onBoot(b, fmt.Sprint(m.boots)).MustStart()
}

func (m *machine) cutPower() {
	m.Kill()
	m.boots++
}

func (m *machine) doubtsFile() string { return filepath.Join(m.dir, lostend.DoubtsFile) }

// awaitNoDoubtsFile waits until the broker knows all its records to be synced.
func (m *machine) awaitNoDoubtsFile() {
	waittest.Until(m.t, func() error {
		if data, err := os.ReadFile(m.doubtsFile()); err == nil {
			return fmt.Errorf("%s still says %s", lostend.DoubtsFile, data)
		}
		return nil
	})
}

// wantGap writes the record after the first, and checks whether offsets are skipped and a loss is reported.
func wantGap(b *brokertest.Broker, gap bool) {
	b.T.Helper()
	switch next := writeEvent(b, "new"); {
	case gap && next < skipped.MinOffsets:
		b.T.Errorf("the log continues at offset %d, without a gap", next)
	case !gap && next != 1:
		b.T.Errorf("the log continues at offset %d, want 1", next)
	}
	if reported := strings.Contains(lossReport(b), events+"-0"); reported != gap {
		b.T.Errorf("the report of losses is %q, and a gap is wanted: %t", lossReport(b), gap)
	}
}

func fillDisk(faults *faultfs.FS) {
	faults.Add(faultfs.Rule{Kind: faultfs.Create, Err: syscall.ENOSPC})
	faults.Add(faultfs.Rule{Kind: faultfs.Write, Err: syscall.ENOSPC})
}

func TestOrderlyStopIsAPowerCutOnlyIfRecordsStayUnsynced(t *testing.T) {
	for name, syncFails := range map[string]bool{"the disk is full": false, "the sync fails too": true} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			m := startMachine(t)
			m.Dial().CreateTopic(events, 1, "flush.messages", unsynced)
			writeEvent(m.Broker, "a")
			fillDisk(m.faults)
			if syncFails {
				m.faults.Add(faultfs.Rule{Kind: faultfs.Sync, Path: "*.log", Err: syscall.ENOSPC})
			}
			if err := m.Shutdown(t.Context()); err == nil {
				t.Error("the stop has written its checkpoints")
			}
			m.boots++
			m.start()
			wantGap(m.Broker, syncFails)
		})
	}
}

func TestOrderlyStopOfANodeOnAFullDiskSkipsNoOffsets(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossCluster(t, []int32{1}, "flush.messages", unsynced)
		faults := faultfs.New(vfs.OS())
		c.Brokers[1].Stop()
		c.StartWith(1, broker.Config{FS: faults})
		c.write("a")
		fillDisk(faults)
		if err := c.Brokers[1].Shutdown(t.Context()); err == nil {
			t.Error("the stop has written its checkpoints")
		}
		c.startOnBoot(1, "second")
		brokertest.Must(t, waittest.Equal(c.write("b"), 1))
		wantLossReport(c.Controller())
	})
}

func TestGapFollowsFromHowTheCrashedRunWrote(t *testing.T) {
	noSyncs := []string{defaultFlush, unsynced}
	for name, c := range map[string]struct {
		before, after []string // the settings of the run that crashes, and of the next
		topic         []string
		change        func(*machine) // between the write and the power cut
		file          string         // replaces the file that the run has left
		gap           bool
	}{
		"the next run syncs":         {before: noSyncs, gap: true},
		"only the next run does not": {after: noSyncs},
		"another topic did not sync": {after: noSyncs, change: func(m *machine) {
			m.Dial().CreateTopic("other", 1, "flush.messages", unsynced)
		}},
		"only this topic synced": {before: noSyncs, topic: []string{"flush.messages", "1"}},
		"the topic has stopped syncing": {gap: true, change: func(m *machine) {
			m.SetTopicConfig(events, "flush.messages", unsynced) // the metadata does not have this
		}},
		"the broker has stopped syncing": {gap: true, change: func(m *machine) { m.MustReload(noSyncs...) }},
		"the topic has been synced since": {before: noSyncs, after: noSyncs, change: func(m *machine) {
			m.MustReload(kafkatest.QuickGroups()...)
			m.awaitNoDoubtsFile()
		}},
		"the topic could not be synced since": {before: noSyncs, gap: true, change: func(m *machine) {
			m.faults.Add(faultfs.Rule{Kind: faultfs.Sync, Path: "*.log", Err: syscall.EIO})
			m.MustReload(kafkatest.QuickGroups()...)
		}},
		"a file of 0.8: unchanged":          {before: noSyncs, after: noSyncs, file: `{"boot":"0"}`, gap: true},
		"a file of 0.8: the next run syncs": {before: noSyncs, file: `{"boot":"0"}`, gap: true},
		"a file of 0.8: another topic did not sync": {file: `{"boot":"0"}`, change: func(m *machine) {
			m.Dial().CreateTopic("other", 1, "flush.messages", unsynced)
		}},
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			m := startMachine(t, c.before...)
			m.Dial().CreateTopic(events, 1, c.topic...)
			writeEvent(m.Broker, "a")
			if c.change != nil {
				c.change(m)
			}
			m.cutPower()
			if c.file != "" {
				brokertest.Must(t, os.WriteFile(m.doubtsFile(), []byte(c.file), 0o644))
			}
			m.start(c.after...)
			wantGap(m.Broker, c.gap)
		})
	}
}

func TestNewTopicInheritsNoDoubtFromADeletedOne(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		m := startMachine(t)
		m.Dial().CreateTopic(events, 1, "flush.messages", unsynced)
		writeEvent(m.Broker, "a")

		// The sync that would take the name out of the file fails, as it does if a deletion closes the log first.
		failed := make(chan struct{}, 8)
		repair := m.faults.Add(faultfs.Rule{Kind: faultfs.Sync, Path: "*.log", Err: syscall.EIO, Entered: failed})
		m.SetTopicConfig(events, "flush.messages", "1")
		<-failed
		brokertest.Settle(t)
		repair()
		m.DeleteTopic(events)

		m.Dial().CreateTopic(events, 1)
		writeEvent(m.Broker, "a")
		m.awaitNoDoubtsFile()
		m.cutPower()
		m.start()
		wantGap(m.Broker, false)
	})
}

func TestTopicSyncsUntilTheFileNamesIt(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		m := startMachine(t)
		m.faults.Add(faultfs.Rule{Kind: faultfs.Create, Path: lostend.DoubtsFile, Err: syscall.ENOSPC})
		m.Dial().CreateTopic(events, 1, "flush.messages", unsynced)
		var syncs atomic.Int64
		m.faults.Observe(func(op faultfs.Op) {
			if op.Kind == faultfs.Sync && strings.HasSuffix(op.Name, "log") {
				syncs.Add(1)
			}
		})
		writeEvent(m.Broker, "a")
		if syncs.Load() == 0 {
			t.Error("a record is acknowledged without a sync, which the next start cannot know")
		}
		m.cutPower()
		m.start()
		wantGap(m.Broker, false)
	})
}

func TestManyUnsyncedTopicsShareTheWritesOfTheFile(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const topics = 100
		m := startMachine(t)
		var writes atomic.Int64
		release := make(chan struct{})
		m.faults.Observe(func(op faultfs.Op) {
			if op.Kind == faultfs.Create && strings.Contains(op.Name, lostend.DoubtsFile) && writes.Add(1) > 10 {
				<-release // a request that waited for this write would never end
			}
		})
		client := m.Dial()
		for i := range topics {
			client.CreateTopic(fmt.Sprint("topic-", i), 1, "flush.messages", unsynced)
		}
		close(release)
		waittest.Until(t, func() error {
			data, _ := os.ReadFile(m.doubtsFile())
			return waittest.Equal(strings.Count(string(data), "topic-"), topics)
		})
	})
}

func TestGapOfAnUncleanElectionIsSynced(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossCluster(t, []int32{1, 2}, "flush.messages", unsynced, "unclean.leader.election.enable", "true")
		c.write("a")
		c.Brokers[2].Stop()
		c.WaitForISR(events, 0, 1)
		c.write("lost")
		c.Brokers[1].Stop()
		c.startOnBoot(2, "first")
		next := c.write("new")
		if synced := c.Brokers[2].Partition(events, 0).Log.RecoveryPoint(); next < skipped.MinOffsets || synced < next {
			t.Errorf("the log continues at offset %d, and is synced below %d", next, synced)
		}
	})
}

// A log without syncs may end below its checkpointed high watermark. With syncs that is damage, which takes the
// replica out of the elections.
func TestReplicasLeadAfterAPowerCutAlthoughTheTopicSyncsNow(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startLossCluster(t, []int32{1, 2})
		for _, id := range []int32{1, 2} {
			c.Brokers[id].Stop()
			c.StartWith(id, broker.Config{}, defaultFlush, unsynced,
				"replica.high.watermark.checkpoint.interval.ms", "10")
			c.WaitForISR(events, 0, 1, 2)
		}
		c.write("lost")
		for _, id := range []int32{1, 2} {
			waittest.For(t, func() bool {
				data, _ := os.ReadFile(filepath.Join(c.Dirs[id], "replication-offset-checkpoint"))
				return strings.Contains(string(data), events+" 0 1\n")
			})
		}
		for _, id := range []int32{1, 2} {
			c.Brokers[id].Kill()
			brokertest.Must(t, os.Truncate(filepath.Join(c.Dirs[id], events+"-0", "00000000000000000000.log"), 0))
		}
		c.startOnBoot(1, "second")
		c.startOnBoot(2, "second")
		c.WaitForISR(events, 0, 1, 2)
		if next := c.write("new"); next < skipped.MinOffsets {
			t.Errorf("the log continues at offset %d", next)
		}
	})
}

func TestGapsAfterAPowerCutCostNoSyncsOfTheirOwn(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const partitions = 200
		m := startMachine(t)
		client := m.Dial()
		client.CreateTopic(events, partitions, "flush.messages", "10000")
		for i := range int32(partitions) {
			records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "a", kafkatest.NowMillis()))
			kafkatest.WantCode(t, "producing", client.Produce(events, i, records).ErrorCode, nil)
		}
		m.cutPower()

		var syncs atomic.Int64
		m.faults = faultfs.New(vfs.OS())
		m.faults.Observe(func(op faultfs.Op) {
			// How many logs share a sync of the sync points depends on the timing.
			if (op.Kind == faultfs.Sync || op.Kind == faultfs.SyncDir) && !strings.Contains(op.Name, "sync-points") {
				syncs.Add(1)
			}
		})
		m.startOnFaults()
		for _, p := range m.Topic(events).Partitions() {
			if !p.Leadership().IsLeader {
				t.Fatalf("the broker is ready, and does not lead %s", p.ID())
			}
		}
		brokertest.Settle(t)
		// Every recovery syncs the segment and its directory.
		if got, limit := syncs.Load(), int64(2*partitions+20); got > limit {
			t.Errorf("the start has made %d syncs for %d partitions, want at most %d", got, partitions, limit)
		}

		// So the next power cut can take a gap, after a record has got the offset that follows it.
		used := m.Partition(events, 0).Log.EndOffset()
		m.cutPower()
		brokertest.Must(t, os.Remove(filepath.Join(m.dir, events+"-0", "00000000000000000001.log")))
		m.start()
		if next := writeEvent(m.Broker, "new"); next <= used {
			t.Errorf("the log continues at offset %d, and has used %d", next, used)
		}
	})
}
