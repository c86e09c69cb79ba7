package offline_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/replication/lostend"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config/systemtopic"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
)

func (s *site) snapshot(dir string) (putBack func()) {
	saved := s.TempDir()
	s.must(os.CopyFS(saved, os.DirFS(dir)))
	return func() { s.must(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(saved))) }
}

func (s *site) startOnBoot(dir, id string, more ...string) *brokertest.Broker {
	b := brokertest.New(s.TB, broker.Config{}, dir, s.settings(more...)...)
	brokertest.Replace(b, func(lostend.BootID) lostend.BootID { return lostend.BootID(id) })
	return b.MustStart()
}

func TestPowerCutExplainsAShortLogAlsoIfSyncsAreOnAgain(t *testing.T) {
	for _, c := range []struct {
		name, nextBoot, flushMessages string
		losses                        int
	}{
		{name: "power cut", nextBoot: "second", flushMessages: "1000"},
		{name: "power cut and syncs since", nextBoot: "second", flushMessages: "1"},
		{name: "same boot and syncs since", nextBoot: "first", flushMessages: "1", losses: 1},
	} {
		brokertest.Subtest(t, c.name, func(t testing.TB) {
			s, dir := newContinuousSite(t), t.TempDir()
			b := s.startOnBoot(dir, "first", "log.flush.interval.messages", "1000")
			b.Dial().CreateTopic("t", 1)
			b.Dial().CreateTopic("empty", 1)
			s.put(b, "t", "a")
			b.Kill()
			putBack, empty := s.snapshot(filepath.Join(dir, "t-0")), s.snapshot(filepath.Join(dir, "empty-0"))
			b = s.startOnBoot(dir, "first", "log.flush.interval.messages", "1000")
			s.put(b, "t", "b")
			s.put(b, "empty", "b")
			s.awaitBackup()
			b.Kill()
			putBack()
			empty()
			s.must(os.Remove(filepath.Join(dir, "gregor-sync-points"))) // it is not synced either

			b = s.startOnBoot(dir, c.nextBoot, "log.flush.interval.messages", c.flushMessages)
			for topic, want := range map[string]string{"t": "[a b]", "empty": "[b]"} {
				l := b.Partition(topic, 0).Log
				s.want("records of "+topic, s.values(b, topic), want)
				s.want("losses of "+topic, len(l.Losses()), c.losses)
				s.want("offsets of "+topic+" are skipped", l.EndOffset() > 2, true)
			}
		})
	}
}

func TestOldCopyOfAPartitionCatchesUpFromTheBucket(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newContinuousSite(t), t.TempDir()
		b := s.start(dir)
		b.Dial().CreateTopic("t", 1)
		s.put(b, "t", "a")
		b.Stop()
		putBack := s.snapshot(filepath.Join(dir, "t-0"))
		b = s.start(dir)
		s.put(b, "t", "b")
		b.Stop()
		putBack()
		s.want("records", s.values(s.start(dir), "t"), "[a b]")
	})
}

func TestLogThatHasLostItsGapCatchesUpFromTheBucket(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newContinuousSite(t), t.TempDir()
		boots := 0
		boot := func() *brokertest.Broker {
			boots++
			return s.startOnBoot(dir, fmt.Sprint(boots))
		}
		b := boot()
		b.Dial().CreateTopic("t", 1, "flush.messages", "1000")
		s.put(b, "t", "a")
		s.awaitBackup()
		b.Kill()
		putBack := s.snapshot(filepath.Join(dir, "t-0"))

		// The first power cut makes the log skip offsets. The second takes that gap, and the record after it.
		b = boot()
		s.put(b, "t", "b")
		s.awaitBackup()
		b.Kill()
		putBack()
		s.must(os.Remove(filepath.Join(dir, "gregor-sync-points"))) // it is not synced either
		s.want("records", s.values(boot(), "t"), "[a b]")
	})
}

func TestLogWithoutRecordsCatchesUpFromTheBucket(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newContinuousSite(t), t.TempDir()
		boot := func() *brokertest.Broker {
			return brokertest.New(t, broker.Config{}, dir, s.settings()...).MustStart()
		}
		b := boot()
		b.Dial().CreateTopic("t", 1, "flush.messages", "1000")
		s.put(b, "t", "a")
		trimmed := kafkatest.Do[*kmsg.DeleteRecordsResponse](b.Dial(), 2, kafkatest.DeleteRecordsRequest("t", 0, 1))
		s.want("log start", trimmed.Topics[0].Partitions[0].LowWatermark, "1")
		b.Kill()
		putBack := s.snapshot(filepath.Join(dir, "t-0"))

		// A power cut takes all that was written since the log has become empty.
		b = boot()
		s.put(b, "t", "b")
		s.awaitBackup()
		b.Kill()
		putBack()
		s.must(os.Remove(filepath.Join(dir, "gregor-sync-points"))) // it is not synced either
		s.want("records", s.values(boot(), "t"), "[b]")
	})
}

func TestLogWithOnlyRemoteRecordsCatchesUpFromItsOwnHistory(t *testing.T) {
	for epoch, want := range map[string]string{"0": "[b]", "7": "[]"} {
		brokertest.Subtest(t, "epoch "+epoch, func(t testing.TB) {
			s, dir := newContinuousSite(t), t.TempDir()
			boot := func() *brokertest.Broker {
				soon := s.settings("log.initial.task.delay.ms", "0", "log.retention.check.interval.ms", "100")
				return brokertest.New(t, broker.Config{}, dir, soon...).MustStart()
			}
			b := boot()
			b.Dial().CreateTopic("t", 1, append(tiered(), "flush.messages", "1000", "local.retention.ms", "1")...)
			s.put(b, "t", "a")
			waittest.For(t, func() bool { return b.Partition("t", 0).Log.LocalStart() == 1 })
			b.Dial().IncrementalAlter(kmsg.ConfigResourceTypeTopic, "t", false, kafkatest.Set("local.retention.ms", "-2"))
			b.Kill()
			putBack := s.snapshot(filepath.Join(dir, "t-0"))

			// A power cut takes all that was written since the last segment has left the disk.
			b = boot()
			s.put(b, "t", "b")
			s.awaitBackup()
			b.Kill()
			putBack()
			s.must(os.Remove(filepath.Join(dir, "gregor-sync-points"))) // it is not synced either
			epochs := []byte("0\n1\n" + epoch + " 0\n")
			s.must(os.WriteFile(filepath.Join(dir, "t-0", "leader-epoch-checkpoint"), epochs, 0o600))
			s.must(os.RemoveAll(filepath.Join(dir, "gregor-manifest"))) // it has a checksum of the epochs
			b = boot()
			defer b.Kill() // a stop reports the records that were not continued
			l := b.Partition("t", 0).Log
			slice, _ := l.Fetch(log.FetchRequest{Offset: 1, Limit: log.ToLogEnd, MinOne: true})
			local, _ := slice.Detach()
			s.want("records", kafkatest.Values(t, local, 1), want)
		})
	}
}

func TestOldCopyFollowsTheTrimsOfItsBackup(t *testing.T) {
	// A copy whose last record the backup no longer has may hold other records, so it keeps them until a repair.
	for firstTrim, want := range map[int64]string{0: "[a]", 1: "[kept later]"} {
		brokertest.Subtest(t, fmt.Sprint("copy starts at ", firstTrim), func(t testing.TB) {
			s := newContinuousSite(t)
			c := brokertest.NewCluster(t, 2, s.settings()...).OnZooKeeper()
			c.Start(0)
			c.StartWith(1, broker.Config{})
			c.CreateTopic("t", []int32{1})
			b := c.WaitForISR("t", 0, 1)
			start := func() {
				c.StartWith(1, c.Configs[1])
				b = c.WaitForISR("t", 0, 1)
			}
			trim := func(before int64) {
				resp := kafkatest.Do[*kmsg.DeleteRecordsResponse](b.Dial(), 2, kafkatest.DeleteRecordsRequest("t", 0, before))
				kafkatest.WantCode(t, "trim", resp.Topics[0].Partitions[0].ErrorCode, nil)
			}
			s.put(b, "t", "a")
			trim(firstTrim)
			b.Stop()
			putBack := s.snapshot(b.DataDir())

			start()
			s.put(b, "t", "secret", "kept")
			s.awaitBackup()
			trim(2)
			s.put(b, "t", "later")
			s.awaitBackup()
			b.Stop()
			putBack()
			start()
			s.want("records", s.values(b, "t"), want)
		})
	}
}

func TestLogThatIsEmptyFromInsideABatchCatchesUpFromTheBucket(t *testing.T) {
	for name, settings := range map[string][]string{"plain": nil, "tiered": tiered()} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			s, dir := newContinuousSite(t), t.TempDir()
			boot := func() *brokertest.Broker {
				return brokertest.New(t, broker.Config{}, dir, s.settings()...).MustStart()
			}
			b := boot()
			b.Dial().CreateTopic("t", 1, append(settings, "flush.messages", "1000")...)
			if settings != nil {
				s.write(b, "abc")
			}
			b.Kill()
			putBack := s.snapshot(filepath.Join(dir, "t-0"))

			// A power cut takes the new records, but not the start that a trim has set.
			b = boot()
			now := kafkatest.NowMillis()
			both := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("d", "d", now), kafkatest.NewRecord("e", "e", now))
			written := b.Dial().Produce("t", 0, both)
			s.want("produce", written.ErrorCode, 0)
			s.awaitBackup()
			trim := kafkatest.DeleteRecordsRequest("t", 0, written.BaseOffset+1)
			trimmed := kafkatest.Do[*kmsg.DeleteRecordsResponse](b.Dial(), 2, trim)
			s.want("log start", trimmed.Topics[0].Partitions[0].LowWatermark, written.BaseOffset+1)
			b.Kill()
			putBack()
			s.must(os.Remove(filepath.Join(dir, "gregor-sync-points"))) // it is not synced either
			b = boot()
			s.want("records", s.values(b, "t"), "[e]")
			b.Kill()
			s.want("records after a restart", s.values(boot(), "t"), "[e]")
		})
	}
}

func TestOldCopyOfADirectoryCatchesUpFromTheBucket(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		c := brokertest.NewCluster(t, 2, s.settings()...).OnZooKeeper()
		c.Start(0)
		b := c.StartWith(1, broker.Config{})
		topics := []string{"short", "empty", "trimmed"}
		for _, topic := range topics {
			c.CreateTopic(topic, []int32{1})
		}
		for _, topic := range []string{"unsynced", "never-synced"} {
			c.CreateTopic(topic, []int32{1}, "flush.messages", "1000")
			topics = append(topics, topic)
		}
		s.put(c.WaitForISR("unsynced", 0, 1), "unsynced", "a")
		logged := logOf(c, 1)
		start := func() {
			b = c.StartWith(1, c.Configs[1])
			for _, topic := range topics {
				c.WaitForISR(topic, 0, 1)
			}
		}
		s.put(c.WaitForISR("short", 0, 1), "short", "a")
		s.put(c.WaitForISR("trimmed", 0, 1), "trimmed", "a")
		b.Stop()
		putBack := s.snapshot(b.DataDir())
		start()
		for _, topic := range topics {
			s.put(b, topic, "b", "c")
		}
		kafkatest.Do[*kmsg.DeleteRecordsResponse](b.Dial(), 2, kafkatest.DeleteRecordsRequest("trimmed", 0, 2))
		s.awaitBackup()
		b.Stop()
		putBack()

		start()
		s.want("partitions that warn of a gap", skipWarnings(logged), "[empty-0 short-0 trimmed-0]")
		s.put(b, "short", "d")
		s.want("short", s.values(b, "short"), "[a b c d]")
		s.want("unsynced", s.values(b, "unsynced"), "[a b c]")
		s.want("losses that a power cut explains", b.Partition("unsynced", 0).Log.Losses(), "[]")
		s.want("never synced", []any{s.values(b, "never-synced"), b.Partition("never-synced", 0).Log.Losses()}, "[[b c] []]")
		s.want("empty", s.values(b, "empty"), "[b c]")
		s.awaitProblem(b, "offsets from 3 on may be missing (the log was an old copy")
		s.awaitProblem(b, "stop the broker and run gregor repair")
		b.Stop()
		brokertest.Repair(t, b.DataDir(), "old_log", "use-backup")
		start()
		s.want("trimmed", s.values(b, "trimmed"), "[c]")
	})
}

func TestInternalTopicOnANewDiskLoadsOnceItsLossIsAccepted(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		q := brokertest.StartCluster(t, 3, s.settings("offsets.topic.num.partitions", "1", "offsets.topic.replication.factor", "1")...)
		q.CreateTopic("t", []int32{0, 1, 2})
		for _, b := range q.Running() { // any of them may become the coordinator
			waittest.For(t, func() bool { return b.Partition("t", 0) != nil })
		}
		s.commit(q.Controller(), "g", "t", 7)
		id := q.Leader(systemtopic.Offsets, 0).NodeID()
		s.awaitBackup()
		q.Brokers[id].Stop()
		q.Dirs[id] = t.TempDir()
		q.Start(id)
		b := q.WaitForISR(systemtopic.Offsets, 0, id)
		file := filepath.Join(q.Dirs[id], systemtopic.Offsets+"-0", log.LossFile)
		s.awaitProblem(b, "whatever needs this partition waits")
		s.awaitProblem(b, "gregor repair missing_offsets")
		fetched := kafkatest.Do[*kmsg.OffsetFetchResponse](b.Dial(), 5, &kmsg.OffsetFetchRequest{Group: "g"})
		s.want("refused", fetched.ErrorCode != 0, true)

		s.must(os.Remove(file))
		b.Stop()
		q.Start(id)
		b = q.WaitForISR(systemtopic.Offsets, 0, id)
		s.want("offset", s.committed(b, "g", "t"), 7)
		b.AwaitUnstuck(problem.MissingOffsets)
		s.commit(b, "g", "t", 8)
		s.awaitBackup()
	})
}
