package offline_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"gregor/broker"
	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func TestRestoreRecordsAndGroups(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		old := s.startWith(t.TempDir(), "abcde")
		c := old.Dial()
		c.CreateTopic("plain", 2, "cleanup.policy", "compact")
		c.Produce("plain", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", 1)))
		s.commit(old, "behind", "t", 2)
		s.commit(old, "ahead", "t", 5)
		s.commit(old, "ahead", "plain", 1)
		s.awaitBackup()
		old.Kill()

		b := s.restore("log.retention.ms", "1", "log.initial.task.delay.ms", "0")
		s.wantText(&s.report, "empty: not tiered", `first new record: "ahead".`, `the old one is set on: "t".`)
		s.want("retention", b.Topic("t").Config().RetentionMs, -1)
		s.want("settings", b.Topic("plain").Overrides(), "map[cleanup.policy:compact]")
		s.want("topic id", b.Topic("t").ID, old.Topic("t").ID)
		s.want("offset in the empty topic", s.committed(b, "ahead", "plain"), endOf(b, "plain"))
		s.write(b, "xy")
		s.want("group that was ahead", s.read(b, kgo.ConsumerGroup("ahead")), "xy")
		s.want("group that was behind", s.read(b, kgo.ConsumerGroup("behind")), "cdxy.")
		s.want("all records", s.read(b), "abcdxy..")
		b.DeleteTopic("t")
		waittest.Until(t, func() error { return waittest.Equal(len(s.keys("t-")), 0) })
	})
}

func TestRestoreShareGroupSkipsNothing(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		old := s.startWith(t.TempDir(), "abc")
		old.Dial().IncrementalAlter(kmsg.ConfigResourceTypeGroupConfig, "q", false, kafkatest.Set("share.auto.offset.reset", "earliest"))
		// Without a strict limit, franz-go would acknowledge a million offsets without records in a few requests.
		queue := []kgo.Opt{
			kgo.ShareGroup("q"), kgo.FetchIsolationLevel(kgo.ReadUncommitted()),
			kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict(),
		}
		s.want("before", s.read(old, queue...), "abc")
		s.awaitBackup()
		old.Kill()
		b := s.restore()
		s.write(b, "xyz")
		s.want("after", s.read(b, queue...), "xyz")
	})
}

func TestRestoreSegmentsChangedAfterTheBackup(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newSite(t), t.TempDir()
		old := s.startWith(dir, "abc")
		s.awaitBackup()
		old.Stop()
		old = s.start(dir, "gregor.remote.backup", "false")
		s.write(old, "defg")
		old.Kill()
		s.lose(0)
		b := s.restore()
		s.want("without the first segment", s.read(b), "bcdef")
	})
}

func TestRestoreWithMissingSegments(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newSite(t), t.TempDir()
		old := s.startWith(t.TempDir(), "abcde", "log.local.retention.bytes", "1")
		tieredtest.AwaitLocalStart(old, "t", 4)
		s.awaitBackup()
		old.Kill()
		bringBack := s.lose(3)
		s.wantText(restore.Run(t.Context(), s.config(dir)), "--accept-missing")
		s.wantText(&s.report, "t-0 lacks the offsets from 3 to 3")
		bringBack()

		bringBack = s.lose(1)
		c := s.config(dir)
		s.wantText(restore.Run(t.Context(), c), "--accept-missing")
		c.AcceptMissing = true
		s.must(restore.Run(t.Context(), c))
		b := s.start(dir)
		s.want("with a gap", s.read(b), "cd")
		s.awaitBackup()
		b.Kill()

		bringBack()
		b = s.restore()
		s.write(b, "xy")
		b.Kill()
		c = s.config(t.TempDir())
		c.IgnoreLogStart = true
		s.must(restore.Run(t.Context(), c))
		s.want("once the gap is closed", s.read(s.start(c.Settings.LogDir)), "abcdx")
	})
}

func TestRestoreOfExpiredRecords(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		old := s.startWith(t.TempDir(), "ab")
		stored := s.awaitBackup()
		old.Kill()
		stored.Tiered[0].RetentionMs = 1
		_, err := backup.BeginSeries(t.Context(), s.store, stored)
		s.must(err, restore.Run(t.Context(), s.config(t.TempDir(), "log.retention.ms", "1")))
		s.wantText(&s.report, `Retention may delete the oldest records of "t"`)
		c := s.config(t.TempDir(), "log.retention.ms", "1")
		c.NoRetention = true
		s.must(restore.Run(t.Context(), c))
		s.want("retention", s.start(c.Settings.LogDir, "log.retention.ms", "1").Topic("t").Config().RetentionMs, -1)
	})
}

func TestRestoreDeletedRecordsStayDeleted(t *testing.T) {
	for start, want := range map[int64]string{1: "ab", 4: ""} {
		brokertest.Subtest(t, fmt.Sprint(start), func(t testing.TB) {
			s := newSite(t)
			old := s.start(t.TempDir())
			c := old.Dial()
			c.CreateTopic("t", 1, tiered()...)
			c.Produce("t", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "secret", kafkatest.NowMillis())))
			s.write(old, "abc")
			kafkatest.Do[*kmsg.DeleteRecordsResponse](c, 2, kafkatest.DeleteRecordsRequest("t", 0, start))
			s.awaitBackup()
			old.Kill()
			b := s.restore()
			s.want("log start", b.Partition("t", 0).Log.StartOffset(), start)
			s.want("records", s.read(b), want)
		})
	}
}

func TestRestoreTransactionWhoseMarkerIsLost(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		old := s.startWith(t.TempDir(), "ab")
		p := s.client(old, kgo.TransactionalID("p"), kgo.ProducerBatchCompression(kgo.NoCompression()))
		for _, values := range []string{"cd", "XYZ"} {
			s.must(p.BeginTransaction())
			for _, v := range values {
				s.must(p.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte(padded(string(v)))}).FirstErr())
			}
			s.must(p.EndTransaction(t.Context(), values == "cd"))
		}
		waittest.Until(t, func() error { return waittest.Equal(len(s.keys("t-")), 6*3) })
		s.awaitBackup()
		old.Kill()

		b := s.restore()
		s.wantText(&s.report, "t-0 ends inside 1 transaction")
		b.Kill()
		b = s.start(b.DataDir())
		s.want("while the marker is local", s.read(b), "abcd")
		s.write(b, "ef")
		b.Kill()
		s.want("once the marker is copied", s.read(s.restore()), "abcd.e")
	})
}

func (s *site) registry(b *brokertest.Broker) *sr.Client {
	c, err := sr.NewClient(sr.URLs("http://"+b.RegistryAddr()),
		sr.HTTPClient(kafkatest.HTTPClient(s)))
	s.must(err)
	return c
}

// No restored cluster makes a backup here, so each restore relies on what the one before it has stored.
func TestRestoringAgainReusesNothing(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		b := s.startWith(t.TempDir(), "ab", "gregor.registry.listener", "127.0.0.1:0")
		s.commit(b, "g", "t", 2)
		used := [3]int64{-1, -1, -1}
		for round, text := range []string{`"int"`, `"long"`, `"string"`} {
			schema, errSchema := s.registry(b).CreateSchema(t.Context(), fmt.Sprint("s", round), sr.Schema{Schema: text})
			producer, _, errProducer := s.client(b).ProducerID(t.Context())
			s.must(errSchema, errProducer)
			now := [3]int64{int64(schema.ID), producer, int64(b.Partition("t", 0).LeaderEpoch())}
			if now[0] <= used[0] || now[1] <= used[1] || now[2] <= used[2] {
				t.Errorf("schema id, producer id and leader epoch are %v after %v", now, used)
			}
			if used = now; round == 0 {
				s.awaitBackup()
			} else {
				s.write(b, "xy")
			}
			b.Kill()
			b = s.restore("gregor.registry.listener", "127.0.0.1:0", "gregor.remote.backup", "false")
		}
		first, err := s.registry(b).SchemaTextByID(t.Context(), 1)
		s.must(err)
		s.want("schema", first, `"int"`)
		s.want("what the group has not read", s.read(b, kgo.ConsumerGroup("g")), "xx")
	})
}

func TestRestoreACLsNeedTheirAuthorizer(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		secure := []string{"authorizer.class.name", "kafka.security.authorizer.AclAuthorizer", "super.users", "User:ANONYMOUS"}
		q := brokertest.StartCluster(t, 3, s.settings(secure...)...)
		old := q.Controller()
		old.Dial().SetScram("alice")
		rule := kadm.NewACLs().Allow("User:alice").AllowHosts("*").Topics("t").
			ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpRead)
		_, err := kadm.NewClient(s.client(old)).CreateACLs(t.Context(), rule)
		s.must(err)
		s.awaitBackup()
		q.StopAll()

		s.wantText(restore.Run(t.Context(), s.config(t.TempDir())), "the old cluster enforced ACLs")
		var out strings.Builder
		open := s.config(t.TempDir(), append(slices.Clone(secure), "allow.everyone.if.no.acl.found", "true")...)
		open.Out, open.Confirm = &out, func() error { return errors.New("dry run") }
		s.wantText(restore.Run(t.Context(), open), "dry run")
		s.wantText(out.String(), "these settings open it: they lack denial by default")
		b := s.restore(secure...)
		s.wantText(b.Dial().ScramUsers(), "alice")
		found, err := kadm.NewClient(s.client(b)).DescribeACLs(t.Context(), rule)
		s.must(err)
		s.want("ACLs", len(found[0].Described), 1)
	})
}

func TestRestoreRefusalsChangeNothing(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir, target := newSite(t), t.TempDir(), filepath.Join(t.TempDir(), "new")
		s.wantText(restore.Run(t.Context(), s.config(target)), "has no backup")
		old := s.startWith(dir, "ab")
		s.awaitBackup()
		c := s.config(target)
		c.Force = false
		s.wantText(restore.Run(t.Context(), c), "may still run")
		c.Force, c.Confirm = true, func() error { return errors.New("dry run") }
		s.wantText(restore.Run(t.Context(), c), "dry run")
		old.Stop()
		s.wantText(restore.Run(t.Context(), s.config(target+","+dir)), dir+" has the data of a broker")
		if _, err := os.Stat(target); err == nil {
			t.Errorf("%s was created", target)
		}
		s.write(s.start(dir), "cd") // it still owns the bucket
	})
}

func TestRestoreOldClusterIsFenced(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		old := s.startWith(t.TempDir(), "abc")
		s.awaitBackup()
		b := s.restore()
		old.DeleteTopic("t")
		s.awaitProblem(old, "has stored no backup")
		s.want("cluster of the backup", s.awaitBackup().ClusterID, b.ClusterID())
		s.want("records", s.read(b), "ab")
	})
}

// interrupted loses the reply to one Put.
type interrupted struct {
	objectstore.Store
	putsLeft int
}

func (s *interrupted) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	err := s.Store.Put(ctx, key, body, size)
	if s.putsLeft--; s.putsLeft < 0 {
		return errors.New("interrupted")
	}
	return err
}

func TestInterruptedRestoreIsRepeated(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dirs := newSite(t), t.TempDir()+","+t.TempDir()
		old := s.startWith(t.TempDir(), "abc")
		s.commit(old, "g", "t", 1)
		s.awaitBackup()
		old.Kill()
		for puts := 0; ; puts++ {
			c := s.config(dirs)
			c.Store = &interrupted{s.store, puts}
			err := restore.Run(t.Context(), c)
			if err == nil {
				break
			}
			if !strings.Contains(err.Error(), "interrupted") {
				t.Fatal(err)
			}
			s.wantText(brokertest.New(t, broker.Config{}, dirs, s.settings()...).Start(t.Context()), "run gregor backup restore again")
		}
		s.wantText(restore.Run(t.Context(), s.config(dirs)), "has the data of a broker")
		s.want("records", s.read(s.start(dirs), kgo.ConsumerGroup("g")), "b")
	})
}

func TestRestoreClusterWithOtherNodes(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		old := brokertest.StartCluster(t, 3, s.settings()...)
		old.CreateTopic("t", []int32{0, 1, 2}, tiered()...)
		s.write(old.WaitForISR("t", 0, 0, 1, 2), "abcd")
		for _, group := range []string{"g", "h", "i", "j"} { // one in each partition
			s.commit(old.Brokers[0], group, "t", 1)
		}
		s.awaitBackup()
		old.StopAll()

		q := brokertest.NewCluster(t, 4, s.settings()...)
		c := s.config(q.Dirs[3], "gregor.cluster", strings.Join(q.Addrs, ","), "node.id", "3")
		s.wantText(restore.Run(t.Context(), c), "--node-ids")
		c.NodeIDs = []int32{0, 1, 2, 3}
		s.must(restore.Run(t.Context(), c))
		q.StartAll()
		waittest.For(t, func() bool { return q.Brokers[3].Partition("t", 0).Log == nil }) // it is no replica of t
		s.write(q.WaitForISR("t", 0, 0, 1, 2), "xy")
		for _, group := range []string{"g", "h", "i", "j"} {
			s.want("offset of "+group, s.committed(q.Brokers[0], group, "t"), 1)
		}
		s.want("records", s.read(q.Brokers[0]), "abcxy")
		s.awaitBackup()
		q.StopAll()
		s.want("on a single broker", s.read(s.restore(), kgo.ConsumerGroup("g")), "bcx")
	})
}
