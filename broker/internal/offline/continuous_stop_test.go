package offline_test

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/testkit/waittest"
)

func TestNodeStoresWhatItAcknowledgesWhileItStops(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, store := newContinuousSite(t), memstore.New()
		q := brokertest.NewCluster(t, 3, s.settings("gregor.backup.scope", "all", "gregor.remote.backup.interval.ms", "86400000")...)
		var logged [3]kafkatest.LogBuffer
		var running sync.WaitGroup
		var errs [3]error
		for id := range int32(3) {
			q.Configs[id] = broker.Config{Logger: slog.New(slog.NewTextHandler(&logged[id], nil))}
			q.Brokers[id] = q.New(id)
			brokertest.Replace(q.Brokers[id], func(objectstore.Store) objectstore.Store { return store })
			running.Go(func() { errs[id] = q.Brokers[id].Start(t.Context()) })
		}
		running.Wait()
		s.must(errs[:]...)
		q.Start() // waits until they know each other
		last := q.Controller().NodeID()
		first, second := (last+1)%3, (last+2)%3
		q.CreateTopic("alone", []int32{first})
		q.CreateTopic("moved", []int32{first, second, last})
		b := q.WaitForISR("alone", 0, first)
		waittest.For(t, func() bool { return brokertest.Part[*backup.Service](b).Flush(t.Context()) == nil })

		var uploading atomic.Bool
		held, resume := context.WithCancel(t.Context())
		store.SetFaults(func(op memstore.Op, key string) memstore.Fault {
			if op == memstore.Put && strings.HasPrefix(key, extents.Prefix) {
				uploading.Store(true)
				<-held.Done()
			}
			return memstore.None
		})
		s.put(b, "alone", "a") // after the fault, because a round may still be due
		running.Go(b.Stop)
		waittest.For(t, uploading.Load)
		s.put(b, "alone", "b")
		s.put(b, "moved", "a")
		resume()
		running.Wait()
		stored, _, err := backup.Load(t.Context(), store)
		s.must(err)
		s.want("ends", []int64{storedLog(stored, "alone").To, storedLog(stored, "moved").To}, "[2 1]")
		s.want("behind", stored.Moment.Behind, "[]")

		const warning = "the backup may lack the newest changes"
		s.want("warning of the first node", strings.Contains(logged[first].String(), warning), false)
		q.Brokers[second].Kill()
		q.Brokers[last].Stop()
		s.wantText(logged[last].String(), warning)
	})
}
