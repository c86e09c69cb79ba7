package offline_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/internal/tiered/owner"
	"gregor/internal/config/systemtopic"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

// startUnhurried starts a broker that stores a moment only when it is asked to.
func (s *site) startUnhurried() *brokertest.Broker {
	return s.start(s.TempDir(), "gregor.remote.backup.interval.ms", "86400000")
}

// flush stores a moment, and returns the pack with the last record of a topic.
func (s *site) flush(b *brokertest.Broker, topic string) extents.Pack {
	s.Helper()
	s.must(brokertest.Part[*backup.Service](b).Flush(s.Context()))
	stored, _, err := backup.Load(s.Context(), s.store)
	s.must(err)
	all := storedLog(stored, topic).Extents
	return all[len(all)-1].Pack
}

// advisedMoment returns the last --at of a text.
func (s *site) advisedMoment(text string) time.Time {
	s.Helper()
	found := regexp.MustCompile(`--at (\S+Z)`).FindAllStringSubmatch(text, -1)
	if found == nil {
		s.Fatalf("no moment is named in: %s", text)
	}
	at, err := time.Parse(time.RFC3339, found[len(found)-1][1])
	s.must(err)
	return at
}

func TestPlainTopicGetsAllThatTheBucketHas(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		old := s.startUnhurried()
		old.Dial().CreateTopic("t", 1)
		old.Dial().CreateTopic("table", 1, "cleanup.policy", "compact")
		packs := map[string]extents.Pack{}
		for _, value := range []string{"a", "b", "c", "d", "e", "f"} {
			s.put(old, "t", value)
			s.put(old, "table", "k="+value)
			packs[value] = s.flush(old, "t")
		}
		old.Stop()
		for _, value := range []string{"b", "d", "f"} {
			s.must(s.store.Delete(t.Context(), packs[value].Key()))
		}
		whole := s.advisedMoment(fmt.Sprint(restore.Run(t.Context(), s.config(t.TempDir()))))
		s.want("the whole moment", s.values(s.restoreWith(restore.Options{ReadOnly: true, At: whole}), "t"), "[a]")

		for i := range 2 { // the second has only the backup that the first has stored
			b := s.restoreWith(restore.Options{AcceptMissing: true}, "gregor.remote.backup", "false")
			if i == 0 {
				s.wantText(&s.report, "t-0 lacks the offsets 1 to 1, 3 to 3, 5 to 5")
				s.wantText(&s.report, "table-0 lacks the offsets 1 to 5", "compacted")
			}
			s.want("records", [][]string{s.values(b, "t"), s.values(b, "table")}, "[[a c e] [k=a]]")
			s.want("the lost offsets stay unused", b.Partition("t", 0).Log.EndOffset() >= 6, true)
			b.Stop()
		}
		b := s.restoreWith(restore.Options{AcceptMissing: true})
		b.Stop()
		b = s.start(b.DataDir())
		s.put(b, "t", "g")
		s.awaitBackup()
		s.want("problems", brokertest.Part[*health.Checks](b).Problems(), "[]")
		s.want("in the next backup", s.values(s.drill(), "t"), "[a c e g]")
		s.want("for a consumer", s.read(b), "aceg")
	})
}

func TestGapJoinsNoTransactionsAndIsNotCalledWhole(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		old := s.startUnhurried()
		old.Dial().CreateTopic("t", 1)
		producer := s.client(old, kgo.TransactionalID("p"), kgo.DefaultProduceTopic("t"), kgo.ProducerLinger(0))
		begin := func(value string) {
			s.must(producer.BeginTransaction())
			s.must(producer.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr())
		}
		begin("first")
		s.must(producer.EndTransaction(t.Context(), kgo.TryCommit))
		begin("aborted")
		s.flush(old, "t")
		s.must(producer.EndTransaction(t.Context(), kgo.TryAbort))
		begin("last")
		lost := s.flush(old, "t")
		s.must(producer.EndTransaction(t.Context(), kgo.TryCommit))
		waittest.Until(t, func() error { return waittest.Equal(len(s.values(old, "t")), 2) })
		old.Stop()
		s.must(s.store.Delete(t.Context(), lost.Key()))

		s.want("records", s.values(s.restoreWith(restore.Options{ReadOnly: true, AcceptMissing: true}), "t"), "[first]")
		s.wantText(&s.report, "it has transactions", `may be incomplete if they wrote to "t-0"`)
		s.want("a promise", strings.Contains(s.report.String(), "are whole"), false)
		s.restoreWith(restore.Options{ReadOnly: true, At: s.advisedMoment(s.report.String())})
		s.wantText(&s.report, "all others are whole")
	})
}

func TestRestoredTopicHasItsGroupsOrAWarning(t *testing.T) {
	for _, fate := range []string{"intact", "damaged", "missing"} {
		brokertest.Subtest(t, fate, func(t testing.TB) {
			s := newContinuousSite(t)
			b := s.start(t.TempDir(), "gregor.remote.backup.interval.ms", "86400000", "offsets.topic.num.partitions", "1")
			b.Dial().CreateTopic("t", 1)
			s.put(b, "t", "a", "b")
			s.flush(b, "t")
			s.commit(b, "g", "t", 1)
			positions := s.flush(b, systemtopic.Offsets)
			stored, _, err := backup.Load(t.Context(), s.store)
			s.must(err)
			b.DeleteTopic("t")
			switch fate {
			case "damaged":
				s.must(objectstore.PutBytes(t.Context(), s.store, positions.Key(), make([]byte, positions.Size)))
			case "missing":
				s.must(s.store.Delete(t.Context(), positions.Key()))
			}

			warnings := s.restoreTopic(b, protocol.BackupTask{ID: fate, Topic: "t", As: "t", At: stored.At()})
			s.want("records", s.values(b, "t"), "[a b]")
			if fate == "intact" {
				s.want("position", s.committed(b, "g", "t"), 1)
				s.want("warnings", warnings, "[]")
			} else {
				s.wantText(warnings, "may not get their positions back", positions.Key())
			}
		})
	}
}

func TestSegmentsMakeUpForALostPack(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		old := s.startUnhurried()
		old.Dial().CreateTopic("t", 1, tiered()...)
		var packs []extents.Pack
		for _, value := range []string{"a", "b", "c", "d"} {
			s.write(old, value)
			packs = append(packs, s.flush(old, "t"))
		}
		old.Stop()
		s.must(s.store.Delete(t.Context(), packs[1].Key()))
		s.want("records", s.values(s.drill(), "t"), "[a b c d]")
		s.must(s.store.Delete(t.Context(), packs[3].Key()))
		for range 2 {
			b := s.restoreWith(restore.Options{AcceptMissing: true}, "gregor.remote.backup", "false")
			s.want("without the last", s.values(b, "t"), "[a b c]")
			b.Stop()
		}
	})
}

func TestStopRepairsAnEmptiedBackup(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		old := s.startUnhurried()
		old.Dial().CreateTopic("t", 1)
		for _, value := range []string{"a", "b"} {
			s.put(old, "t", value)
			s.flush(old, "t")
		}
		s.must(objectstore.DeleteAll(t.Context(), s.store, s.keys(backup.Prefix)))
		s.must(old.Shutdown(t.Context()))
		s.want("records", s.values(s.restore(), "t"), "[a b]")
	})
}

func TestEveryNodeRepairsItsShareOfAnEmptiedBackup(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		q := brokertest.StartCluster(t, 3, s.settings()...)
		for id := range int32(3) {
			topic := fmt.Sprint("t", id)
			q.CreateTopic(topic, []int32{id})
			s.put(q.WaitForISR(topic, 0, id), topic, topic)
		}
		s.awaitBackup()
		s.must(objectstore.DeleteAll(t.Context(), s.store, s.keys(backup.Prefix)))
		follower := brokertest.Part[*backup.Service](q.Brokers[(q.Controller().NodeID()+1)%3])
		waittest.For(t, func() bool { return follower.Flush(t.Context()) == nil })
		b := s.drill()
		s.want("records", [][]string{s.values(b, "t0"), s.values(b, "t1"), s.values(b, "t2")}, "[[t0] [t1] [t2]]")
	})
}

func TestDryRunChecksTheDirectories(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		old := s.startUnhurried()
		old.Dial().CreateTopic("t", 1)
		old.Stop()
		dryRun := func(dir string, more ...string) error {
			c := s.config(dir, more...)
			c.Confirm = func() error { return errors.New("passed") }
			return restore.Run(t.Context(), c)
		}
		file := filepath.Join(t.TempDir(), "file")
		s.must(os.WriteFile(file, nil, 0o600))
		s.wantText(dryRun(filepath.Join(file, "data")), "not a directory")
		s.wantText(dryRun(filepath.Join(t.TempDir(), "new", "data")), "passed")

		// No disk has room for this moment, whose extents all name the same bytes.
		stored, _, err := backup.Load(t.Context(), s.store)
		s.must(err)
		l, pack := storedLog(stored, "t"), extents.Pack{Size: 1}
		for ; l.To < 1<<17; l.To++ {
			span := extents.Span{From: l.To, To: l.To + 1}
			l.Extents = append(l.Extents, extents.Extent{Span: span, Pack: pack, Size: 1<<31 - 1})
		}
		stored.Partitions[l.Partition] = l
		_, err = backup.BeginSeries(t.Context(), s.store, stored)
		s.must(err, objectstore.PutBytes(t.Context(), s.store, pack.Key(), []byte{0}))
		s.wantText(dryRun(t.TempDir()), "the restore needs 257 TiB")
	})
}

// undeletable refuses deletions, as a policy can.
type undeletable struct{ objectstore.Store }

func (undeletable) Delete(context.Context, string) error { return objectstore.ErrRejected }

func TestRestoreWithTooFewRightsLeavesTheOwner(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		old := s.startUnhurried()
		old.Stop()
		c := s.config(t.TempDir())
		c.Store = undeletable{s.store}
		s.wantText(restore.Run(t.Context(), c), objectstore.ErrRejected.Error())
		o, err := owner.Read(t.Context(), s.store)
		s.must(err)
		s.want("owner", o.ClusterID, old.ClusterID())
	})
}

func TestDryRunFindsArchivedPacks(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, store := newContinuousSite(t), memstore.New()
		b := tieredtest.Start(t, t.TempDir(), store, s.settings("gregor.remote.backup", "true")...)
		b.Dial().CreateTopic("t", 1)
		s.put(b, "t", "a")
		b.Stop()
		s.store = store
		store.Archive(s.keys(extents.Prefix)[0])
		ctx, c := t.Context(), s.config(t.TempDir())
		c.Store = withoutClasses{store}
		c.Confirm = func() error { return errors.New("passed") }
		s.wantText(restore.Run(ctx, c), "--accept-missing")
	})
}

// withoutClasses lists no storage classes.
type withoutClasses struct{ objectstore.Store }

func (s withoutClasses) List(ctx context.Context, prefix string) iter.Seq2[objectstore.Object, error] {
	return func(yield func(objectstore.Object, error) bool) {
		for o, err := range s.Store.List(ctx, prefix) {
			o.Cold = false
			if !yield(o, err) {
				return
			}
		}
	}
}
