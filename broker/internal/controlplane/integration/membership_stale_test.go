package integration_test

import (
	"sync/atomic"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/controlplane/controlapi"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

// With its old epoch, the broker could never again change an ISR through the controller or shut down in order.
func TestRegistrationThatTimedOutIsCompleted(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		session, path := brokertest.NewZooKeeper(t).Lagging(), meta.BrokerPath(0)
		b := &brokertest.Paused{Broker: brokertest.NewMember(t, session, broker.Config{}, t.TempDir()), Session: session.Session}
		brokertest.Replace(b.Broker, func(testhook.Cluster) testhook.Cluster { return testhook.Cluster{Paused: true} })
		b.MustStart()
		b.ExpireSession()
		session.TimeOutWrite(t, path)
		if err := b.HandleEvent(path); err == nil {
			t.Fatal("the registration has not timed out")
		}

		if err := b.HandleEvent(path); err != nil {
			t.Errorf("the next attempt: %v", err)
			brokertest.Must(t, b.HandleEvent(path))
		}
		want, err := session.Born(t.Context(), path)
		brokertest.Must(t, err)
		if got := brokertest.Part[*controlapi.Fence](b.Broker).BrokerEpoch(); got != want {
			t.Errorf("the broker epoch is %d, want %d", got, want)
		}
	})
}

// lateExpiry is a session whose end has not woken the goroutine that waits for it.
type lateExpiry struct {
	*brokertest.Session
	next atomic.Pointer[chan struct{}]
}

func (s *lateExpiry) Expired() <-chan struct{} {
	if next := s.next.Load(); next != nil {
		return *next
	}
	return s.Session.Expired()
}

// A node that returns from a long partition gets the end of its session and all changes at once. The notification of a
// topic's longer retention may be gone by then, and that of a shorter default must not be applied without it.
func TestFirstNotificationOfNewSessionReadsAllConfigs(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		session := &lateExpiry{Session: brokertest.NewZooKeeper(t).Session()}
		b := brokertest.NewMember(t, session, broker.Config{}, t.TempDir()).MustStart()
		b.Change(brokertest.ToolTopic("a", `"0":[0]`))
		waittest.For(t, func() bool { return b.Topic("a") != nil })

		session.next.Store(new(make(chan struct{})))
		b.StoreConfig(meta.TopicConfigPath("a"), map[string]string{"retention.ms": "-1"})
		b.Change(brokertest.ConfigNotification("brokers/<default>"))
		waittest.Until(t, func() error { return waittest.Equal(b.Topic("a").Overrides()["retention.ms"], "-1") })
	})
}
