package offline_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/testkit/waittest"
)

// startRarelyBackedUp starts three nodes that store a moment only when they are asked to.
func (s *site) startRarelyBackedUp() *brokertest.Cluster {
	q := brokertest.StartCluster(s.TB, 3, s.settings("gregor.backup.scope", "all",
		"gregor.remote.backup.interval.ms", "86400000", "min.insync.replicas", "1")...)
	waittest.For(s.TB, func() bool { return !brokertest.Part[*backup.Service](q.Brokers[0]).Status().Newest.IsZero() })
	return q
}

// keepProducing writes to a topic until the test ends, and returns the end of what has been acknowledged.
func (s *site) keepProducing(b *brokertest.Broker, topic string) *atomic.Int64 {
	c, end := s.client(b, kgo.ProducerLinger(0), kgo.DisableIdempotentWrite()), new(atomic.Int64)
	go func(ctx context.Context) {
		for ctx.Err() == nil {
			if r, err := c.ProduceSync(ctx, &kgo.Record{Topic: topic}).First(); err == nil {
				end.Store(r.Offset + 1)
			}
		}
	}(s.Context())
	waittest.For(s.TB, func() bool { return end.Load() > 0 })
	return end
}

func TestClusterStopsUnderLoad(t *testing.T) {
	for _, order := range []string{"0+1+2", "0 1 2"} {
		brokertest.Subtest(t, order, func(t testing.TB) {
			s := newContinuousSite(t)
			q := s.startRarelyBackedUp()
			acknowledged := map[string]*atomic.Int64{}
			for topic, replicas := range map[string][]int32{"first": {0, 1, 2}, "last": {2, 1, 0}, "alone": {2}} {
				q.CreateTopic(topic, replicas)
				acknowledged[topic] = s.keepProducing(q.Leader(topic, 0), topic)
			}
			var errs [3]error
			for together := range strings.FieldsSeq(order) {
				var stopping sync.WaitGroup
				for name := range strings.SplitSeq(together, "+") {
					id := int32(name[0] - '0')
					stopping.Go(func() { errs[id] = q.Brokers[id].Shutdown(t.Context()) })
				}
				stopping.Wait()
			}
			stored, _, err := backup.Load(t.Context(), s.store)
			s.must(append(errs[:], err)...)
			for topic, end := range acknowledged {
				s.want("records missing from "+topic, max(0, end.Load()-storedLog(stored, topic).To), 0)
			}
		})
	}
}

func TestStopThatLeavesTooFewReplicas(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		c := brokertest.NewCluster(t, 2, s.settings("gregor.backup.scope", "all", "gregor.remote.backup.interval.ms", "86400000")...).OnZooKeeper().StartAll()
		c.CreateTopic("t", []int32{1, 0}, "min.insync.replicas", "2")
		end := s.keepProducing(c.WaitForISR("t", 0, 0, 1), "t")
		s.must(c.Brokers[1].Shutdown(t.Context()))
		stored, _, err := backup.Load(t.Context(), s.store)
		s.must(err)
		s.want("missing records", max(0, end.Load()-storedLog(stored, "t").To), 0)
	})
}

func TestNodeWithoutAMajorityFailsToStopIfTheBackupLacksItsRecords(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		q := s.startRarelyBackedUp()
		q.CreateTopic("t", []int32{2})
		b := q.WaitForISR("t", 0, 2)
		q.Brokers[0].Stop()
		q.Brokers[1].Stop()
		q.Start(1)
		s.keepProducing(b, "t") // the majority is back
		q.Brokers[1].Kill()
		end := s.keepProducing(b, "t").Load()
		s.wantText(b.Shutdown(t.Context()), "t-0", "keep this broker's data until it has run again")

		q.Start(1, 2)
		waittest.For(t, func() bool {
			stored, _, err := backup.Load(t.Context(), s.store)
			return err == nil && storedLog(stored, "t").To >= end
		})
		q.StopAll()
	})
}

func TestReturningControllerContinuesTheBackupOfTheOther(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		q := s.startRarelyBackedUp()
		first := q.Controller()
		storeAsController := func(b *brokertest.Broker) {
			for _, node := range q.Brokers {
				node.Cluster().Update(func(live *cluster.Snapshot) { live.Controller = b.NodeID() })
			}
			time.Sleep(2 * time.Second) // a term that is longer than the backup's poll
			s.must(brokertest.Part[*backup.Service](b).StoreMoment(t.Context()))
		}
		storeAsController(q.Brokers[(first.NodeID()+1)%3])
		storeAsController(first)
	})
}
