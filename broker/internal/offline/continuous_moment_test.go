package offline_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// transfer copies topic in to debit and credit, a transaction for each record, until the test ends. It aborts some.
func (s *site) transfer(b *brokertest.Broker) {
	session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(b.Addr()), kgo.TransactionalID("transfers"),
		kgo.Dialer(kafkatest.Network(s).DialContext),
		kgo.ConsumerGroup("g"), kgo.ConsumeTopics("in"), kgo.MetadataMinAge(10*time.Millisecond), kgo.ProducerLinger(0),
		kgo.FetchMaxWait(10*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))
	s.must(err)
	ctx := s.Context()
	var running sync.WaitGroup
	running.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			records := session.PollRecords(ctx, 1).Records()
			if len(records) == 0 || session.Begin() != nil {
				continue
			}
			value := records[0].Value
			err := session.ProduceSync(ctx, &kgo.Record{Topic: "debit", Value: value}, &kgo.Record{Topic: "credit", Value: value},
				&kgo.Record{Topic: "delayed", Value: value}).FirstErr()
			if _, err := session.End(context.WithoutCancel(ctx), err == nil && n%7 != 6); err != nil {
				s.Errorf("ending a transaction: %v", err)
				return
			}
		}
	})
	s.Cleanup(func() {
		running.Wait()
		session.Close()
	})
}

func TestEveryMomentIsConsistent(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		q := brokertest.StartCluster(t, 3, s.settings()...)
		for i, topic := range []string{"in", "debit", "credit", "delivered"} {
			q.CreateTopic(topic, []int32{int32(i) % 3, int32(i+1) % 3})
		}
		q.CreateTopic("delayed", []int32{1, 2}, "gregor.deliver.to", "delivered", "gregor.deliver.after.ms", "1")
		var input []kafkatest.Record
		var all []string
		for i := range 5000 {
			all = append(all, strconv.Itoa(i))
			input = append(input, kafkatest.NewRecord("", all[i], kafkatest.NowMillis()))
		}
		s.want("produce", q.WaitForISR("in", 0, 0, 1).Dial().Produce("in", 0, kafkatest.Batch(t, batch.None, input...)).ErrorCode, 0)
		s.transfer(q.Brokers[0])
		waittest.For(t, func() bool { return storedLog(s.awaitBackup(), "delivered").To > 0 })

		// Most moments fall between two commits.
		var moments []time.Time
		for tries := 0; len(moments) < 5; tries++ {
			if m := s.awaitBackup().Moment; m.Committing != nil || tries%8 == 0 {
				moments = append(moments, m.Taken)
			}
		}
		for _, at := range moments {
			b := s.restoreWith(restore.Options{ReadOnly: true, At: at})
			done := all[:s.committed(b, "g", "in")]
			s.want("debits", s.values(b, "debit"), done)
			s.want("credits", s.values(b, "credit"), done)
			s.put(b, "delayed", "end")
			waittest.For(t, func() bool { return slices.Contains(s.values(b, "delivered"), "end") })
			s.want("delivered", s.values(b, "delivered"), append(slices.Clone(done), "end"))
			b.Kill()
		}
	})
}

func TestCommitWithoutAllMarkersIsCompleted(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		q := brokertest.StartCluster(t, 3, s.settings()...)
		leader := q.Controller()
		self, follower := leader.NodeID(), (leader.NodeID()+1)%3
		q.CreateTopic("debit", []int32{self})
		q.CreateTopic("credit", []int32{self, follower}, "min.insync.replicas", "2")
		write := func(id string) *kgo.Client {
			p := s.client(leader, kgo.TransactionalID(id))
			s.must(p.BeginTransaction())
			s.must(p.ProduceSync(t.Context(), &kgo.Record{Topic: "debit", Value: []byte(id)},
				&kgo.Record{Topic: "credit", Value: []byte(id)}).FirstErr())
			return p
		}
		write("open")
		p := write("decided")
		q.Brokers[follower].Stop()
		q.WaitForISR("credit", 0, self) // which then takes no marker
		s.must(p.EndTransaction(t.Context(), kgo.TryCommit))
		s.want("commits in progress", len(s.awaitBackup().Moment.Committing), 1)
		b := s.drill()
		s.want("records", append(s.values(b, "debit"), s.values(b, "credit")...), "[decided decided]")
	})
}

func TestBackupOutlastsItsController(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		q := brokertest.StartCluster(t, 3, s.settings()...)
		first := q.Controller().NodeID()
		others := []int32{(first + 1) % 3, (first + 2) % 3}
		q.CreateTopic("t", append([]int32{first}, others...))
		s.put(q.WaitForISR("t", 0, 0, 1, 2), "t", "a")
		before := storedLog(s.awaitBackup(), "t").Extents
		q.Brokers[first].Kill()
		slices.Sort(others)
		s.put(q.WaitForISR("t", 0, others...), "t", "b")
		s.want("what needs no second upload", storedLog(s.awaitBackup(), "t").Extents[:1], before)
		s.put(q.Leader("t", 0), "t", "c")
		q.StopAll()

		q = brokertest.NewCluster(t, 3, s.settings()...)
		c := s.config(q.Dirs[0], "gregor.cluster", strings.Join(q.Addrs, ","), "node.id", "0")
		c.NodeIDs = []int32{0, 1, 2}
		s.must(restore.Run(t.Context(), c))
		q.StartAll()
		s.want("records", s.values(q.WaitForISR("t", 0, 0, 1, 2), "t"), "[a b c]")
	})
}

// The newest moment must stay whole while merges, rewrites and expiry work on a store that fails.
func TestBackupOnAFailingStore(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, store, dir := newContinuousSite(t), memstore.New(), t.TempDir()
		s.store = store
		settings := s.settings(quickCompaction("gregor.remote.backup", "true", "gregor.backup.retention.ms", "0")...)
		b := tieredtest.Start(t, dir, store, settings...)
		b.Dial().CreateTopic("t", 1)
		b.Dial().CreateTopic("table", 1, "cleanup.policy", "compact")
		var want []string
		for round := range 4 {
			faults := memstore.Random(uint64(round), 0.2)
			store.SetFaults(func(op memstore.Op, key string) memstore.Fault {
				if f := faults(op, key); f != memstore.Stall && strings.HasPrefix(key, backup.Prefix) {
					return f
				}
				return memstore.None
			})
			for range 3 {
				want = append(want, fmt.Sprint("k=", len(want)))
				s.put(b, "t", want[len(want)-1])
				s.put(b, "table", want[len(want)-1])
				tieredtest.Roll(b, "table")
				now := time.Now()
				waittest.For(t, func() bool { return brokertest.Part[*backup.Service](b).Status().Newest.After(now) })
			}
			b.Kill()
			store.SetFaults(nil)
			store.Repeat()
			c := s.config(t.TempDir())
			c.Store = store
			s.must(restore.Run(t.Context(), c))
			b = tieredtest.Start(t, c.Settings.LogDir, store, settings...)
			s.want("records", s.values(b, "t"), want)
			table := s.values(b, "table")
			s.want("last value", table[len(table)-1], want[len(want)-1])
		}
	})
}
