package integration_test

import (
	"slices"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/security/protection"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
)

func denying() []string {
	return []string{"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:ANONYMOUS"}
}

func allowing() []string { return append(denying(), "allow.everyone.if.no.acl.found", "true") }

func restartWith(c *brokertest.Cluster, settings []string, ids ...int32) {
	for _, id := range ids {
		c.Brokers[id].Stop()
		c.Settings[id] = settings
		c.Start(id)
	}
}

func awaitRemembered(t testing.TB, b *brokertest.Broker, authorizer, deny bool) {
	t.Helper()
	waittest.Until(t, func() error {
		s, err := protection.Read(t.Context(), b.Tree())
		if err != nil {
			return err
		}
		return waittest.Equal([2]bool{s.Authorizer, s.Deny}, [2]bool{authorizer, deny})
	})
}

func wantNoAuthorizerRefused(t testing.TB, err error) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), "lack an authorizer") {
		t.Fatalf("got %v, want a refusal", err)
	}
}

func TestProtectionRisesAndFallsInRounds(t *testing.T) {
	for _, store := range []string{"quorum", "ZooKeeper"} {
		t.Run(store, func(t *testing.T) {
			brokertest.Run(t, func(t testing.TB) {
				c := brokertest.NewCluster(t, 3)
				if store == "ZooKeeper" {
					c.OnZooKeeper()
				}
				c.StartAll().CreateTopic("t", []int32{0, 1, 2})

				// A round that has not reached every node can be taken back without a word.
				restartWith(c, denying(), 0, 1)
				c.Brokers[0].AwaitStuck(problem.ProtectionDiffers, "broker 2 is more open than broker 0: it lacks an authorizer")
				restartWith(c, nil, 0)
				restartWith(c, denying(), 0, 2)
				c.Brokers[0].AwaitUnstuck(problem.ProtectionDiffers)
				awaitRemembered(t, c.Brokers[0], true, true)

				// What one node gives up still counts for the others.
				restartWith(c, []string{"authorizer.class.name", ""}, 0)
				c.Brokers[1].AwaitStuck(problem.ProtectionDiffers, "broker 0 is more open")
				restartWith(c, denying(), 0)
				c.Brokers[2].Stop()
				c.Settings[2] = nil
				wantNoAuthorizerRefused(t, c.New(2).Start(t.Context()))

				// The node that is down misses both rounds, and its own copy of the metadata still denies.
				restartWith(c, allowing(), 0, 1)
				awaitRemembered(t, c.Brokers[0], true, false)
				restartWith(c, nil, 0, 1)
				awaitRemembered(t, c.Brokers[0], false, false)
				c.Start(2)
			})
		})
	}
}

func TestReloadKeepsProtection(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir(), denying()...)
		_, err := b.TryReload("num.partitions", "2")
		wantNoAuthorizerRefused(t, err)
		if r := b.MustReload("authorizer.class.name", ""); !slices.Contains(r.Restart, "authorizer.class.name") {
			t.Errorf("got %+v", r)
		}
	})
}

func TestSettingsThatNeverServedAreNotRemembered(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		if brokertest.New(t, broker.Config{}, dir, "authorizer.class.name", config.StandardAuthorizer).Start(t.Context()) == nil {
			t.Fatal("the broker has started without a super user")
		}
		awaitRemembered(t, brokertest.Start(t, dir), false, false)
	})
}

// A standalone broker plays Apache Kafka, which stores nothing of its protection.
func TestOlderBrokerIsAskedForItsAuthorizer(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.NewCluster(t, 1).OnZooKeeper().StartAll().Brokers[0]
		older := brokertest.Start(t, dirInClusterOf(b, 1), append(denying(), "broker.id", "1")...)
		node := meta.BrokerNode{Endpoints: older.BrokerNode().Endpoints}
		b.Change(meta.CreateOp(meta.BrokerPath(1), node.Encode(), meta.Persistent))
		b.AwaitStuck(problem.ProtectionDiffers, "broker 0 is more open than broker 1")
	})
}

func TestFirstUpgradedBrokerKeepsItsAuthorizer(t *testing.T) {
	const (
		secured = `{"allow.everyone.if.no.acl.found":"false","authorizer.class.name":"` + config.StandardAuthorizer + `"}`
		open    = `{"allow.everyone.if.no.acl.found":"false","authorizer.class.name":""}`
	)
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 1).OnZooKeeper().StartAll()
		c.Brokers[0].Stop()
		storedBy06 := func(other string) {
			data := []byte(`{"0":` + secured + `,"1":` + other + `}`)
			set := meta.SetOp("/gregor/broker-settings", data, meta.AnyVersion)
			brokertest.Must(t, c.ZooKeeper.Multi(t.Context(), set))
		}
		storedBy06(secured)
		wantNoAuthorizerRefused(t, c.New(0).Start(t.Context()))
		storedBy06(open)
		c.Start(0)
	})
}

// A reload shows the broker a line that takes effect only at the next start. It must still be a new line then.
func TestReloadedDecisionCountsAtTheRestart(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b := brokertest.Start(t, dir, denying()...)
		b.MustReload(append(allowing(), "log.retention.ms", "-1")...)
		b.Stop()
		awaitRemembered(t, brokertest.Start(t, dir, allowing()...), true, false)
	})
}
