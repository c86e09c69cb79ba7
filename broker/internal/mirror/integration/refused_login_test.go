package integration_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/login/lockout"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/testkit/waittest"
)

func TestRefusedPasswordIsPausedUntilAnUpdate(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := start(t, brokertest.WithUsers("admin", "copy")...), start(t)
		source.Client = source.broker.DialAs("admin")
		source.fill("t")
		request := loginAt(source, "copy")
		mirror.must(mirrorapi.Create, request)
		mirror.awaitValues("t", "a", "b", "c")

		mirror.broker.Stop()
		source.broker.MustReload(brokertest.WithUsers("admin")...)
		mirror = startIn(t, mirror.broker.DataDir())
		mirror.await(func(l mirrorapi.Link) bool {
			for _, topic := range l.Topics {
				if strings.Contains(l.Reason+topic.Reason, "gregor mirror") {
					t.Fatalf("a reason has a command, to which no flags can be added: %q, %q", l.Reason, topic.Reason)
				}
			}
			return slices.ContainsFunc(l.Warnings, func(warning string) bool {
				return l.Advice.For(warning).Offers("gregor mirror update old --source FILE")
			})
		})
		if n := brokertest.Part[*listeners.Set](source.broker).Stats()[0].FailedLogins; n > 2 {
			t.Errorf("the source has counted %d failed logins", n)
		}

		source.broker.MustReload(brokertest.WithUsers("admin", "copy")...)
		source.write("t", "d")
		mirror.must(mirrorapi.Update, mirrorapi.LinkRequest{Source: request.Source})
		mirror.awaitValues("t", "a", "b", "c", "d")
	})
}

func TestBrokersShareRefusedPassword(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source := start(t, brokertest.WithUsers("admin", "copy")...)
		source.Client = source.broker.DialAs("admin")
		source.fill("t")
		cluster := brokertest.StartCluster(t, 4, "password.encoder.secret", "a secret of the cluster")
		request := loginAt(source, "copy")
		askUntilAnswered[mirrorapi.Plan](t, cluster.Controller(), mirrorapi.Create, request)
		logIn := func(b *brokertest.Broker) error {
			s, err := brokertest.Part[*link.Sources](b).Get(t.Context(), "old")
			brokertest.Must(t, err)
			conn, err := s.Dial(t.Context(), source.broker.Addr())
			if err != nil {
				return err
			}
			return conn.Close()
		}
		for _, b := range cluster.Running() {
			waittest.For(t, func() bool { return logIn(b) == nil })
		}

		source.broker.MustReload(brokertest.WithUsers("admin")...)
		for _, b := range cluster.Running() {
			waittest.For(t, func() bool { return errors.Is(logIn(b), lockout.ErrPaused) })
		}
		if n := brokertest.Part[*listeners.Set](source.broker).Stats()[0].FailedLogins; n > 2 {
			t.Errorf("the source has counted %d failed logins", n)
		}

		source.broker.MustReload(brokertest.WithUsers("admin", "copy")...)
		askUntilAnswered[mirrorapi.Plan](t, cluster.Controller(), mirrorapi.Update, request)
		for _, b := range cluster.Running() {
			waittest.For(t, func() bool { return logIn(b) == nil })
		}
	})
}
