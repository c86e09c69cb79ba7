package offline_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/replication/wholelog"
	"gregor/broker/internal/storage/committed"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/internal/tiered/owner"
	"gregor/internal/config"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// newContinuousSite returns a site with the default scope.
func newContinuousSite(t testing.TB) *site {
	s := newSite(t)
	s.scope = config.ScopeAuto
	return s
}

// put appends a batch to partition 0 for each KEY=VALUE or VALUE. Without a value, the record is a tombstone.
func (s *site) put(b *brokertest.Broker, topic string, records ...string) {
	s.Helper()
	c := b.Dial()
	for _, text := range records {
		key, value, found := strings.Cut(text, "=")
		var w batch.Builder
		w.Reset(batch.Options{})
		if found && value == "" {
			w.Append(kafkatest.NowMillis(), []byte(key), nil)
		} else {
			w.Append(kafkatest.NowMillis(), []byte(key), []byte(text))
		}
		stored, err := w.Finish(nil)
		s.must(err)
		s.want("produce", c.Produce(topic, 0, stored).ErrorCode, 0)
	}
}

// values returns the committed records of partition 0, without their padding.
func (s *site) values(b *brokertest.Broker, topic string) (values []string) {
	s.Helper()
	l := wholelog.Waiting(s.Context(), b.Partition(topic, 0))
	var reader committed.Reader
	var r batch.Record
	for reader.Forward(l, committed.Readable(l, committed.ReadCommitted), committed.ReadCommitted); reader.NextBatch(); {
		for reader.NextRecord(&r) {
			values = append(values, strings.TrimSpace(string(r.Value)))
		}
	}
	s.must(reader.Err())
	return values
}

func (s *site) restoreWith(o restore.Options, more ...string) *brokertest.Broker {
	s.Helper()
	c := s.config(s.TempDir(), more...)
	c.Options, c.Force = o, true
	s.must(restore.Run(s.Context(), c))
	return s.start(c.Settings.LogDir, more...)
}

// drill restores the newest moment beside the running cluster.
func (s *site) drill() *brokertest.Broker {
	s.Helper()
	return s.restoreWith(restore.Options{ReadOnly: true})
}

func (s *site) setDefault(b *brokertest.Broker, key, value string) {
	s.Helper()
	b.Dial().MustAlter(kmsg.ConfigResourceTypeBroker, "", kafkatest.Set(key, value))
}

// has reports whether any object contains a text.
func (s *site) has(text string) bool {
	return slices.ContainsFunc(s.keys(""), func(key string) bool {
		data, err := objectstore.ReadAll(s.Context(), s.store, key, 1<<30)
		return err == nil && bytes.Contains(data, []byte(text))
	})
}

func storedLog(b *backup.Backup, topic string) backup.Log {
	for p, l := range b.Partitions {
		if p.Topic == topic && p.Index == 0 {
			return l
		}
	}
	return backup.Log{}
}

func TestCleanStopLeavesNothingOut(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		old := s.start(t.TempDir(), "gregor.remote.backup.interval.ms", "86400000", "gregor.registry.listener", "127.0.0.1:0")
		c := old.Dial()
		c.CreateTopic("plain", 2)
		c.CreateTopic("table", 1, "cleanup.policy", "compact")
		c.CreateTopic("cache", 1, "gregor.backup.enable", "false")
		now := kafkatest.NowMillis()
		c.Produce("plain", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "a", now), kafkatest.NewRecord("", "b", now)))
		kafkatest.Do[*kmsg.DeleteRecordsResponse](c, 2, kafkatest.DeleteRecordsRequest("plain", 0, 1))
		s.put(old, "table", "k=1", "k=2")
		s.put(old, "cache", "left out")
		s.commit(old, "g", "plain", 2)
		s.commit(old, "g", "cache", 1)
		_, err := s.registry(old).CreateSchema(t.Context(), "s", sr.Schema{Schema: `"int"`})
		s.must(err)
		s.put(old, "plain", "c")
		old.Stop()
		s.want("records of the topic that has opted out", s.has("left out"), false)

		for range 2 { // the second relies on what the first has stored
			// Skipped offsets close the segment before them, which the cleaner would compact at once.
			b := s.restore("gregor.remote.backup", "false", "gregor.registry.listener", "127.0.0.1:0", "log.retention.ms", "1",
				"log.cleaner.threads", "0")
			s.wantText(&s.report, "empty: gregor.backup.enable=false")
			s.want("records", [][]string{s.values(b, "plain"), s.values(b, "table"), s.values(b, "cache")}, "[[b c] [k=1 k=2] []]")
			s.want("offsets", []int64{s.committed(b, "g", "plain"), s.committed(b, "g", "cache")}, []int64{2, endOf(b, "cache")})
			s.want("retention", b.Topic("plain").Config().RetentionMs, -1)
			schema, err := s.registry(b).SchemaTextByID(t.Context(), 1)
			s.must(err)
			s.want("schema", schema, `"int"`)
			b.Kill()
		}
	})
}

// Opting out of the backup costs only the records that are not in tiered storage.
func TestRestoreHasWhatEachKindOfTopicStores(t *testing.T) {
	for _, c := range []struct {
		name   string
		config []string
		want   string
	}{
		{"plain", nil, "[a b c]"},
		{"plain and excluded", []string{"gregor.backup.enable", "false"}, "[]"},
		{"tiered", tiered(), "[a b c]"},
		{"tiered and excluded", append(tiered(), "gregor.backup.enable", "false"), "[a b]"},
	} {
		brokertest.Subtest(t, c.name, func(t testing.TB) {
			s := newContinuousSite(t)
			b := s.start(t.TempDir())
			b.Dial().CreateTopic("t", 1, c.config...)
			if slices.Contains(c.config, "remote.storage.enable") {
				s.write(b, "abc")
			} else {
				s.put(b, "t", "a", "b", "c")
			}
			b.Stop()
			s.want("records", s.values(s.restore(), "t"), c.want)
		})
	}
}

func TestBucketInUseKeepsItsScope(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newSite(t), t.TempDir()
		b := s.startWith(dir, "ab")
		s.awaitBackup()
		b.Stop()
		s.scope = config.ScopeAuto
		b = s.start(dir, "log.initial.task.delay.ms", "0")
		b.Dial().CreateTopic("plain", 1)
		s.put(b, "plain", "a record")
		b.DeleteTopic("t")
		waittest.Until(t, func() error { return waittest.Equal(len(s.keys("t-")), 0) })
		s.want("moment", s.awaitBackup().Moment, nil)

		s.setDefault(b, "gregor.backup.scope", "all")
		waittest.For(t, func() bool { return s.awaitBackup().Moment != nil })
		s.want("records", s.values(s.drill(), "plain"), "[a record]")
		s.setDefault(b, "gregor.backup.scope", "tiered")
		waittest.For(t, func() bool { return s.awaitBackup().Moment == nil })
		s.awaitBackup()
		s.want("kept for the past", s.has("a record"), true)
		s.setDefault(b, "gregor.backup.retention.ms", "0")
		waittest.For(t, func() bool { return !s.has("a record") })
	})
}

func TestRestoreThePast(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		began := time.Now()
		old := s.startWith(t.TempDir(), "abc", "log.local.retention.bytes", "1", "log.initial.task.delay.ms", "0")
		tieredtest.AwaitLocalStart(old, "t", 2)
		s.commit(old, "g", "t", 1)
		first := s.awaitBackup().Moment.Taken
		s.write(old, "defg")
		s.commit(old, "g", "t", 5)
		second := s.awaitBackup().Moment.Taken
		old.DeleteTopic("t")
		old.Dial().CreateTopic("t", 1)
		s.put(old, "t", "new")
		s.awaitBackup()
		s.want("now", s.values(s.drill(), "t"), "[new]")
		old.Kill()

		c := s.config(t.TempDir())
		c.At = began
		s.wantText(restore.Run(t.Context(), c), "its oldest moment is")
		b := s.restoreWith(restore.Options{At: first})
		s.want("offset", s.committed(b, "g", "t"), 1)
		s.write(b, "xy")
		s.awaitBackup()
		s.want("the new history", s.values(s.drill(), "t"), "[a b c x y]")
		epoch := b.Partition("t", 0).LeaderEpoch()
		b.Kill()
		b = s.restoreWith(restore.Options{At: second})
		s.want("the history that was undone", s.values(b, "t"), "[a b c d e f g]")
		s.want("a new leader epoch", b.Partition("t", 0).LeaderEpoch() > epoch, true)
	})
}

// compact closes the active segment and waits for the cleaner.
func (s *site) compact(b *brokertest.Broker, topic, want string) {
	s.Helper()
	tieredtest.Roll(b, topic)
	waittest.Until(s.TB, func() error { return waittest.Equal(fmt.Sprint(s.values(b, topic)), want) })
}

func quickCompaction(more ...string) []string {
	return append([]string{"log.cleaner.backoff.ms", "10", "log.cleaner.delete.retention.ms", "0",
		"log.cleaner.min.cleanable.ratio", "0", "log.initial.task.delay.ms", "0"}, more...)
}

func TestNoRetentionErasesWhatIsDeleted(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.startWith(t.TempDir(), "ab", quickCompaction()...)
		c := b.Dial()
		for _, topic := range []string{"deleted", "trimmed", "excluded"} {
			c.CreateTopic(topic, 1)
			s.put(b, topic, "secret", "stays")
		}
		c.CreateTopic("table", 1, "cleanup.policy", "compact")
		s.put(b, "table", "k=secret", "k=stays")
		s.awaitBackup()
		b.DeleteTopic("t")
		b.DeleteTopic("deleted")
		c.SetTopicConfig("excluded", "gregor.backup.enable", "false")
		kafkatest.Do[*kmsg.DeleteRecordsResponse](c, 2, kafkatest.DeleteRecordsRequest("trimmed", 0, 1))
		s.compact(b, "table", "[k=stays]")
		s.awaitBackup()
		s.want("kept for the past", s.has("secret") && len(s.keys("t-")) == 3, true)

		s.setDefault(b, "gregor.backup.retention.ms", "0")
		deleted := time.Now()
		waittest.For(t, func() bool { return brokertest.Part[*backup.Service](b).Status().Erased.After(deleted) })
		s.want("still in the bucket", s.has("secret"), false)
		waittest.For(t, func() bool { return len(s.keys("t-")) == 0 && len(s.indexes()) <= 2 })
		b.Kill()
		b = s.restore()
		s.want("records", append(s.values(b, "trimmed"), s.values(b, "table")...), "[stays k=stays]")
	})
}

func TestMissedTombstoneBringsNoKeyBack(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newContinuousSite(t), t.TempDir()
		b := s.start(dir)
		b.Dial().CreateTopic("table", 1, "cleanup.policy", "compact")
		s.put(b, "table", "gone=1", "a=1")
		b.Stop()
		b = s.start(dir, quickCompaction("gregor.remote.backup", "false")...)
		s.put(b, "table", "gone=", "b=1")
		s.compact(b, "table", "[a=1  b=1]")
		s.put(b, "table", "b=2")
		s.compact(b, "table", "[a=1 b=2]")
		b.Stop()
		s.start(dir).Stop()
		s.want("records", s.values(s.restore(), "table"), "[a=1 b=2]")
	})
}

func TestBackupFollowsAnotherHistory(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newContinuousSite(t), t.TempDir()
		b := s.start(dir)
		b.Dial().CreateTopic("t", 1)
		for _, value := range []string{"a", "b", "c"} {
			s.put(b, "t", value)
			s.awaitBackup()
		}
		b.Stop()
		b = s.start(dir, "gregor.remote.backup", "false")
		s.must(b.Partition("t", 0).Log.TruncateTo(1))
		s.put(b, "t", "x", "y")
		b.Stop()
		s.start(dir)
		s.awaitBackup()
		s.want("records", s.values(s.drill(), "t"), "[a x y]")
	})
}

func TestLostPackIsRefusedAndStoredAgain(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newContinuousSite(t), t.TempDir()
		b := s.start(dir)
		b.Dial().CreateTopic("t", 1)
		var stored backup.Log
		for _, value := range []string{"a", "b", "c"} {
			s.put(b, "t", value)
			stored = storedLog(s.awaitBackup(), "t")
		}
		b.Stop()
		pack := stored.Extents[1].Pack
		s.must(objectstore.PutBytes(t.Context(), s.store, pack.Key(), make([]byte, pack.Size)))
		c := s.config(t.TempDir())
		c.ReadOnly = true
		s.wantText(restore.Run(t.Context(), c), pack.Key(), "move the object away")
		s.must(s.store.Delete(t.Context(), pack.Key()))
		s.wantText(restore.Run(t.Context(), c), "--accept-missing")
		s.want("around the gap", s.values(s.restoreWith(restore.Options{ReadOnly: true, AcceptMissing: true}), "t"), "[a c]")

		s.start(dir)
		waittest.Until(t, func() error { return waittest.Equal(s.awaitBackup().Partitions.Packs()[pack], 0) })
		s.want("after the repair", s.values(s.drill(), "t"), "[a b c]")
	})
}

func TestDamagedIndexCostsTheMomentsAfterIt(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newContinuousSite(t), t.TempDir()
		b := s.start(dir)
		b.Dial().CreateTopic("t", 1)
		s.put(b, "t", "a")
		s.awaitBackup()
		intact := len(s.indexes())
		s.put(b, "t", "b")
		s.awaitBackup()
		s.put(b, "t", "c")
		b.Stop()
		s.must(objectstore.PutBytes(t.Context(), s.store, s.indexes()[intact], []byte("garbage")))
		s.wantText(restore.Run(t.Context(), s.config(t.TempDir())), "--accept-missing")
		s.want("records", s.values(s.restoreWith(restore.Options{ReadOnly: true, AcceptMissing: true}), "t"), "[a]")
		s.wantText(&s.report, "A newer backup is skipped")
		s.start(dir).Stop()
		s.want("after the broker has run", s.values(s.drill(), "t"), "[a b c]")
	})
}

func TestOfflinePartitionDoesNotStopTheOthers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		q := brokertest.StartCluster(t, 3, s.settings()...)
		stays := q.Controller()
		leaves := q.Brokers[(stays.NodeID()+1)%3]
		q.CreateTopic("online", []int32{stays.NodeID()})
		q.CreateTopic("offline", []int32{leaves.NodeID()})
		s.put(q.WaitForISR("offline", 0, leaves.NodeID()), "offline", "a")
		leaves.Stop()
		s.put(stays, "online", "b")
		s.awaitProblem(stays, "offline-0")
		q.StopAll()

		refusal := fmt.Sprint(restore.Run(t.Context(), s.config(t.TempDir())))
		_, advice, _ := strings.Cut(refusal, "--at ")
		advice, _, _ = strings.Cut(advice, " ")
		at, err := time.Parse(time.RFC3339, advice)
		s.must(err)
		b := s.restoreWith(restore.Options{ReadOnly: true, At: at})
		s.want("consistent", append(s.values(b, "offline"), s.values(b, "online")...), "[a]")
		b = s.restoreWith(restore.Options{AcceptMissing: true})
		s.want("newest", append(s.values(b, "offline"), s.values(b, "online")...), "[a b]")
	})
}

func TestRequestsDoNotGrowWithPartitions(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, store := newContinuousSite(t), memstore.New()
		b := tieredtest.Start(t, t.TempDir(), store,
			s.settings("gregor.remote.backup", "true", "gregor.remote.backup.interval.ms", "86400000")...)
		c := b.Dial()
		c.CreateTopic("t", 20)
		s.commit(b, "g", "t", 0)
		backups := brokertest.Part[*backup.Service](b)
		s.must(backups.Flush(t.Context()))
		before := len(store.Keys())
		for n := range int32(20) {
			c.Produce("t", n, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "v", kafkatest.NowMillis())))
			c.CommitOffset(fmt.Sprint("g", n), "t", 1)
		}
		s.must(backups.Flush(t.Context()))
		s.want("a pack and an index", len(store.Keys())-before, 2)
	})
}

func TestShareGroupKeepsWhatItHasFinishedOutOfOrder(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		old := s.start(t.TempDir())
		old.Dial().CreateTopic("t", 1)
		old.Dial().MustAlter(kmsg.ConfigResourceTypeGroupConfig, "q", kafkatest.Set("share.auto.offset.reset", "earliest"))
		s.put(old, "t", "a", "b", "c")
		queue := []kgo.Opt{kgo.ShareGroup("q"), kgo.FetchIsolationLevel(kgo.ReadUncommitted()), kgo.ConsumeTopics("t")}
		worker := s.client(old, queue...)
		jobs := worker.PollFetches(t.Context()).Records()
		if len(jobs) != 3 {
			t.Fatalf("got %d jobs", len(jobs))
		}
		jobs[1].Ack(kgo.AckAccept)
		s.must(worker.FlushAcks(t.Context()))
		s.awaitBackup()
		s.want("unfinished jobs", s.read(s.drill(), queue...), "ac")
	})
}

func TestStopWithoutALastMomentFails(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, store := newContinuousSite(t), memstore.New()
		b := tieredtest.Start(t, t.TempDir(), store, "gregor.remote.backup", "true", "gregor.backup.scope", "all")
		store.SetFaults(func(memstore.Op, string) memstore.Fault { return memstore.Fail })
		s.want("outage", brokertest.Part[*owner.Guard](b).Check(t.Context()) != nil, true)
		store.SetFaults(nil)
		s.must(b.Shutdown(t.Context())) // an outage that is over does not count

		b = tieredtest.Start(t, b.DataDir(), store, "gregor.remote.backup", "true", "gregor.backup.scope", "all")
		store.SetFaults(func(_ memstore.Op, key string) memstore.Fault {
			if strings.HasPrefix(key, backup.Prefix) {
				return memstore.Fail
			}
			return memstore.None
		})
		s.wantText(b.Shutdown(t.Context()), "keep this broker's data")
	})
}
