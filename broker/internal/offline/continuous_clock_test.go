package offline_test

import (
	"sync/atomic"
	"testing"
	"time"

	"gregor/broker"
	"gregor/broker/internal/backup"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/testkit/waittest"
)

func TestClockThatGoesBackKeepsThePast(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newContinuousSite(t), t.TempDir()
		var behind atomic.Int64
		config := broker.Config{Now: func() time.Time { return time.Now().Add(-time.Duration(behind.Load())) }}
		b := brokertest.New(t, config, dir, s.settings()...).MustStart()
		b.Dial().CreateTopic("t", 1, "message.timestamp.type", "LogAppendTime")
		store := func() time.Time {
			s.put(b, "t", "a")
			s.must(brokertest.Part[*backup.Service](b).Flush(t.Context()))
			newest, _, err := backup.Load(t.Context(), s.store)
			s.must(err)
			return newest.At()
		}
		moments := []time.Time{store()}
		behind.Store(int64(time.Hour))
		moments = append(moments, store(), store(), store())
		b.Stop()

		before := s.indexes()
		behind.Store(int64(1000 * time.Hour))
		b = brokertest.New(t, config, dir, s.settings()...).MustStart()
		for range 2 * len(before) { // enough for a binary search to meet one
			moments = append(moments, store())
		}
		b.Stop()
		backups := brokertest.Part[*backup.Service](s.start(dir))
		waittest.For(t, func() bool { return !backups.Status().Oldest.IsZero() })
		s.want("oldest index after the expiry", s.indexes()[0], before[0])
		for i, at := range moments {
			selected, _, err := backup.LoadAt(t.Context(), s.store, at)
			s.must(err)
			s.want("records", storedLog(selected, "t").To, i+1)
		}
	})
}
