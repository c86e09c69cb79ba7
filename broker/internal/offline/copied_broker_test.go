package offline_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"gregor/broker"
	"gregor/broker/internal/core/stamp"
	"gregor/broker/internal/operate/inspect/lossview"
	"gregor/broker/internal/replication/lostend"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// startOriginal starts a broker without a bucket, whose topic t has the record "a".
func startOriginal(t testing.TB, settings ...string) (s *site, b *brokertest.Broker, dir string) {
	s, dir = newSite(t), t.TempDir()
	if _, ok := stamp.Birth(dir); !ok {
		t.Skip("the file system records no creation times")
	}
	b = brokertest.Start(t, dir, kafkatest.QuickGroups(settings...)...)
	b.Dial().CreateTopic("t", 1)
	s.put(b, "t", "a")
	return s, b, dir
}

// laterCopy copies a directory once the clock of the file system, which advances in steps, has passed its mark.
func laterCopy(s *site, dir string) string {
	original, _ := stamp.Birth(filepath.Join(dir, metadatadir.OriginalFile))
	for {
		copied := copyOfFolder(s, dir)
		if created, ok := stamp.Birth(filepath.Join(copied, metadatadir.OriginalFile)); !ok || created != original {
			return copied
		}
	}
}

func TestCopiedBrokerReusesNothing(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		settings := kafkatest.QuickGroups("gregor.registry.listener", "127.0.0.1:0")
		s, b, dir := startOriginal(t, settings...)
		take := func(schemaType string) [4]int64 {
			schema, errSchema := s.registry(b).CreateSchema(t.Context(), schemaType, sr.Schema{Schema: `"` + schemaType + `"`})
			producer, _, errProducer := s.client(b).ProducerID(t.Context())
			s.must(errSchema, errProducer)
			s.put(b, "t", schemaType)
			return [4]int64{int64(schema.ID), producer, int64(b.Partition("t", 0).LeaderEpoch()), endOf(b, "t") - 1}
		}
		take("int")
		s.commit(b, "g", "t", 2)
		clusterID := b.Controller().ClusterID()
		b.Stop()
		copied := laterCopy(s, dir)
		brokertest.Start(t, dir, settings...).Kill()
		b = brokertest.Start(t, dir, settings...)
		used := take("long")
		b.Stop()

		b = brokertest.Start(t, copied, settings...)
		now := take("string")
		for i, name := range []string{"schema id", "producer id", "leader epoch", "offset"} {
			if now[i] <= used[i] {
				t.Errorf("the copy gives out the %s %d, and the original has had %d", name, now[i], used[i])
			}
		}
		s.want("cluster id", b.Controller().ClusterID(), clusterID)
		s.want("group that had read everything",
			s.read(b, kgo.ConsumerGroup("g"), kgo.ConsumeResetOffset(kgo.NoResetOffset())), "string")
		view := brokertest.Part[*lossview.View](b)
		s.must(view.Review(t.Context()))
		s.want("reported losses", view.Problems(), "[]")

		end := endOf(b, "t")
		b.Stop()
		s.want("end after a restart", endOf(brokertest.Start(t, copied, settings...), "t"), end)
	})
}

func TestCopiedClusterReusesNoIDs(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		if _, ok := stamp.Birth(t.TempDir()); !ok {
			t.Skip("the file system records no creation times")
		}
		q := brokertest.StartCluster(t, 3, "gregor.registry.listener", "127.0.0.1:0")
		take := func(schemaType string) (schemaID int, producerID int64) {
			producerID, _, err := s.client(q.Brokers[0]).ProducerID(t.Context())
			s.must(err)
			return s.register(q.Brokers[0], schemaType, `"`+schemaType+`"`), producerID
		}
		take("int")
		q.StopAll()
		var putBack []func()
		for _, dir := range q.Dirs {
			putBack = append(putBack, s.snapshot(dir))
		}
		q.StartAll()
		usedSchema, usedProducer := take("long")
		s.want("schema id after a restart", usedSchema, 2)
		q.StopAll()
		for _, restore := range putBack {
			restore()
		}

		q.StartAll()
		if schema, producer := take("string"); schema <= usedSchema || producer <= usedProducer {
			t.Errorf("the copy gives out the schema id %d and the producer id %d, and the original has had %d and %d",
				schema, producer, usedSchema, usedProducer)
		}
	})
}

func TestCopiedBrokerKeepsItsTransactions(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, b, dir := startOriginal(t, "transaction.state.log.num.partitions", "1")
		b.Dial().FindTxnCoordinator("x")
		producer := b.Dial().InitTxn("x", false)
		s.want("adding the partition", producer.AddPartitions("t", 0), 0)
		s.want("writing before the copy", producer.Write(9, "t", 0, "b"), 0)
		b.Stop()

		b = brokertest.Start(t, laterCopy(s, dir), "transaction.state.log.num.partitions", "1")
		b.AwaitCoordinators()
		s.want("end", endOf(b, "t"), lostend.BeyondUnknown(2))
		producer.Client = b.Dial()
		producer.Producer.Sequence++
		// The leader may first ask the coordinator.
		waittest.Until(t, func() error { return waittest.Equal(producer.Write(9, "t", 0, "c"), 0) })
		s.want("commit", producer.End(true), 0)
		s.want("records", s.read(b), "abc")
	})
}

func TestCopiedBrokerKeepsItsBucket(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, _, _ := startOriginal(t)
		s.scope = "all"
		dir := t.TempDir()
		b := s.startWith(dir, "abc", "log.local.retention.bytes", "1")
		s.awaitBackup()
		b.Stop()

		b = s.start(laterCopy(s, dir), "log.local.retention.bytes", "1")
		s.want("end", endOf(b, "t"), lostend.BeyondUnknown(3))
		s.write(b, "xyz")
		s.want("records", s.read(b), "abcxyz")
		s.awaitBackup()
		b.Stop()
		s.want("restored records", s.read(s.restore()), "abcxyz.")
	})
}

func TestWhatCountsAsACopiedBroker(t *testing.T) {
	mark := func(dir string) string { return filepath.Join(dir, metadatadir.OriginalFile) }
	for name, c := range map[string]struct {
		change func(s *site, dir string) (startOn string)
		isCopy bool
	}{
		"a restart": {change: func(_ *site, dir string) string { return dir }},
		"a rename": {change: func(s *site, dir string) string {
			renamed := filepath.Join(s.TempDir(), "renamed")
			s.must(os.Rename(dir, renamed))
			return renamed
		}},
		"other permissions": {change: func(s *site, dir string) string {
			s.must(os.Chmod(mark(dir), 0o660))
			return dir
		}},
		"a new metadata file": {change: func(s *site, dir string) string {
			s.must(os.Rename(filepath.Join(laterCopy(s, dir), meta.FileName), filepath.Join(dir, meta.FileName)))
			return dir
		}},
		"the directory of an earlier release": {change: func(s *site, dir string) string {
			s.must(os.Remove(mark(dir)))
			return dir
		}},
		"a declared move": {change: func(s *site, dir string) string {
			moved := laterCopy(s, dir)
			brokertest.Repair(s.TB, moved, "copied_broker", "moved")
			return moved
		}},
		"a copy": {isCopy: true, change: laterCopy},
		"a copy after a declared move": {isCopy: true, change: func(s *site, dir string) string {
			moved := laterCopy(s, dir)
			brokertest.Repair(s.TB, moved, "copied_broker", "moved")
			return laterCopy(s, moved)
		}},
		"an older mark that is written over the file": {isCopy: true, change: func(s *site, dir string) string {
			older, err := os.ReadFile(mark(laterCopy(s, dir)))
			brokertest.Start(s.TB, dir).Stop()
			s.must(err, os.WriteFile(mark(dir), older, 0o644))
			return dir
		}},
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			s, b, dir := startOriginal(t)
			b.Stop()
			dir = c.change(s, dir)
			items, end := "", int64(1)
			if c.isCopy {
				items, end = "copied_broker moved", lostend.BeyondUnknown(1)
			}
			wantItems(t, dir, items)
			s.want("end", endOf(brokertest.Start(t, dir), "t"), end)
		})
	}
}

func TestCopiedBrokerSkipsAfterAFailedStart(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, b, dir := startOriginal(t)
		b.Stop()
		for allowed := int64(0); ; allowed++ {
			copied := laterCopy(s, dir)
			var changes atomic.Int64
			disk := faultfs.New(vfs.OS())
			disk.Add(faultfs.Rule{Err: syscall.EIO, Match: func(op faultfs.Op) bool {
				concerned := strings.Contains(op.Name, lostend.DoubtsFile) || strings.Contains(op.Name, "/t-0")
				return op.Kind.Changes() && concerned && changes.Add(1) > allowed
			}})
			b = brokertest.New(t, broker.Config{FS: disk}, copied)
			if b.Start(t.Context()) == nil {
				b.Kill()
			}
			b = brokertest.Start(t, copied)
			waittest.For(t, func() bool { return endOf(b, "t") >= lostend.BeyondUnknown(1) })
			s.want(fmt.Sprintf("records after %d changes", allowed), s.values(b, "t"), "[a]")
			b.Stop()
			if changes.Load() <= allowed {
				return
			}
		}
	})
}
