package offline_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
	"gregor/log"
)

func TestLostFilesComeFromTheBucket(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newContinuousSite(t), t.TempDir()
		b := s.startWith(dir, "abc", "log.local.retention.bytes", "1")
		tieredtest.AwaitLocalStart(b, "t", 2)
		for _, topic := range []string{"first", "middle", "whole", "newer"} {
			b.Dial().CreateTopic(topic, 1)
			for _, value := range []string{"a", "b"} {
				s.put(b, topic, value)
				tieredtest.Roll(b, topic)
			}
			s.put(b, topic, "c")
		}
		s.commit(b, "g", "whole", 2)
		b.Stop()
		b = s.start(dir, "gregor.remote.backup", "false")
		s.put(b, "middle", "d")
		s.put(b, "newer", "d", "e")
		b.Stop()
		brokertest.RemoveSegment(t, filepath.Join(dir, "first-0"), 0)
		brokertest.RemoveSegment(t, filepath.Join(dir, "middle-0"), 1)
		internal, err := filepath.Glob(filepath.Join(dir, "__*"))
		for _, path := range append(internal, filepath.Join(dir, "whole-0"), filepath.Join(dir, "newer-0")) {
			s.must(err, os.RemoveAll(path))
		}
		for range 2 {
			b = s.start(dir)
			// The leader finds the remote segments again in the background. Until then clients repeat their fetches.
			waittest.For(t, func() bool {
				view, err := tieredtest.Service(b).View(b.Partition("t", 0))
				return err == nil && view.FirstMissing(0) >= 2
			})
			for topic, want := range map[string]string{"first": "[a b c]", "middle": "[a b c d]", "whole": "[a b c]", "t": "[a b c]"} {
				s.want(topic, s.values(b, topic), want)
				s.want("losses of "+topic, b.Partition(topic, 0).Log.Losses(), "[]")
			}
			s.want("newer", s.values(b, "newer"), "[a b c]")
			s.wantText(b.Partition("newer", 0).Log.Losses(), "offsets 3 to 4 are missing")
			s.want("offset", s.committed(b, "g", "whole"), 2)
			b.Kill()
		}

		s.must(os.Remove(filepath.Join(dir, "newer-0", log.LossFile)))
		b = s.start(dir)
		s.put(b, "newer", "f")
		s.awaitBackup()
		s.want("after the loss is accepted", s.values(s.drill(), "newer"), "[a b c f]")
	})
}

// logOf returns what a node logs from its next start on.
func logOf(c *brokertest.Cluster, id int32) *kafkatest.LogBuffer {
	logged := new(kafkatest.LogBuffer)
	c.Configs[id].Logger = slog.New(slog.NewTextHandler(logged, nil))
	return logged
}

// skipWarnings returns the partitions of ordinary topics for which a log has the advice about skipped offsets.
func skipWarnings(logged *kafkatest.LogBuffer) (partitions []string) {
	warning := regexp.MustCompile(`partition=([^_]\S*) .*without maxOffsetsPerTrigger`)
	for _, match := range warning.FindAllStringSubmatch(logged.String(), -1) {
		partitions = append(partitions, match[1])
	}
	slices.Sort(partitions)
	return partitions
}

func TestNewDiskGetsItsOnlyReplicasFromTheBucket(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		q := brokertest.StartCluster(t, 3, s.settings("log.local.retention.bytes", "1")...)
		id := (q.Controller().NodeID() + 1) % 3
		q.CreateTopic("t", []int32{id}, tiered()...)
		s.write(q.WaitForISR("t", 0, id), "abc")
		tieredtest.AwaitLocalStart(q.Brokers[id], "t", 2)
		p := s.client(q.Controller(), kgo.TransactionalID("p"))
		s.must(p.BeginTransaction(), p.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("open")}).FirstErr())
		s.commit(q.Controller(), "ahead", "t", 5) // as if it had read a record after the last moment
		s.awaitBackup()
		q.Brokers[id].Stop()
		q.Dirs[id] = t.TempDir()
		unmounted := q.New(id)
		brokertest.Replace(unmounted, func(objectstore.Store) objectstore.Store { return memstore.New() })
		s.wantText(unmounted.Start(t.Context()), "check its mount") // which leaves an empty log
		logged := logOf(q, id)
		q.Start(id)
		b := q.WaitForISR("t", 0, id)
		s.want("partitions that warn of a gap", skipWarnings(logged), "[t-0]")
		s.write(b, "de")
		s.want("records", s.values(b, "t"), "[a b c d e]")
		s.awaitBackup()
		s.want("in the backup", s.values(s.drill(), "t"), "[a b c d e]")
		s.want("group that was ahead", s.read(b, kgo.ConsumerGroup("ahead")), "de")
		s.awaitProblem(b, "offsets from 4 on may be missing")
	})
}

func TestUncleanLeaderGetsWhatItLacksFromTheBucket(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		c := brokertest.NewCluster(t, 3, s.settings("unclean.leader.election.enable", "true", "min.insync.replicas", "1")...).OnZooKeeper()
		for id := range int32(3) {
			c.Start(id)
		}
		topics := map[string]string{"short": "[a b c]", "empty": "[b c]", "trimmed": "[a b c]"}
		for topic := range topics {
			c.CreateTopic(topic, []int32{1, 2})
		}
		s.put(c.WaitForISR("short", 0, 1, 2), "short", "a")
		for _, value := range []string{"deleted", "a"} {
			s.put(c.WaitForISR("trimmed", 0, 1, 2), "trimmed", value)
		}
		c.Brokers[2].Stop()
		for topic := range topics {
			s.put(c.WaitForISR(topic, 0, 1), topic, "b")
		}
		kafkatest.Do[kmsg.Response](c.Brokers[1].Dial(), 2, kafkatest.DeleteRecordsRequest("trimmed", 0, 1))
		c.Brokers[1].Stop()
		logged := logOf(c, 2)
		c.Start(2)
		for topic, want := range topics {
			s.put(c.WaitForISR(topic, 0, 2), topic, "c")
			s.want(topic, s.values(c.Brokers[2], topic), want)
		}
		s.want("partitions that warn of a gap", skipWarnings(logged), "[empty-0 short-0 trimmed-0]")
		c.Start(1)
		for topic := range topics {
			c.WaitForISR(topic, 0, 1, 2)
		}
	})
}

func TestEmptyDiskRestoresItself(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const key = "gregor.backup.restore.if.empty"
		s := newContinuousSite(t)
		old := s.start(t.TempDir(), key, "true")
		old.Dial().CreateTopic("t", 1)
		old.Stop()
		old = s.start(old.DataDir(), key, "true")

		var logged kafkatest.LogBuffer
		b := brokertest.New(t, broker.Config{Logger: slog.New(slog.NewTextHandler(&logged, nil))}, t.TempDir(), s.settings(key, "true")...)
		started := make(chan error, 1)
		go func() { started <- b.Start(t.Context()) }()
		waittest.For(t, func() bool { return strings.Contains(logged.String(), "--restore-if-empty=force") })
		s.put(old, "t", "a")
		old.Stop()
		s.must(<-started)
		s.put(b, "t", "b")
		s.awaitBackup()
		b.Kill()
		s.want("records", s.values(s.start(t.TempDir(), key, "force"), "t"), "[a b]")
	})
}

func TestDamagedBatchComesFromTheBucket(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.start(t.TempDir())
		b.Dial().CreateTopic("t", 1)
		s.put(b, "t", "a", "intact", "c")
		s.awaitBackup()
		l := b.Partition("t", 0).Log
		file, err := os.OpenFile(filepath.Join(l.Dir(), "00000000000000000000.log"), os.O_RDWR, 0)
		s.must(err)
		_, err = file.WriteAt([]byte("xx"), l.Size()/2+30)
		s.must(err, file.Close())
		s.want("damaged", l.Verify(1, 1) != nil, true)
		waittest.For(t, func() bool { return l.Verify(1, 1) == nil })
		s.want("records", s.values(b, "t"), "[a intact c]")
	})
}

func TestUncleanLeaderWaitsForTheBucket(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		c := brokertest.NewCluster(t, 3, s.settings("unclean.leader.election.enable", "true", "min.insync.replicas", "1")...).OnZooKeeper()
		for id := range int32(3) {
			c.Start(id)
		}
		c.CreateTopic("t", []int32{1, 2})
		c.Brokers[2].Stop()
		s.put(c.WaitForISR("t", 0, 1), "t", "a")
		pack := storedLog(s.awaitBackup(), "t").Extents[0].Pack
		c.Brokers[1].Stop()
		s.must(s.store.Delete(t.Context(), pack.Key()))
		b := c.StartWith(2, broker.Config{})
		b.AwaitStuck(problem.JobStalled, "until their records are read from the bucket")
		s.want("leads", b.Partition("t", 0).Leadership().IsLeader, false)
		c.Brokers[0].Dial().SetTopicConfig("t", "gregor.backup.enable", "false")
		s.put(c.WaitForISR("t", 0, 2), "t", "b")
	})
}
