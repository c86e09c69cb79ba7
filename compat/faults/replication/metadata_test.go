package replication

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/compat/internal/long"
	"gregor/compat/internal/nameserver"
	"gregor/compat/internal/proxy"
	"gregor/compat/peer"
)

// metadataStore is where a cluster keeps its metadata. Nothing else in this package knows what that is.
type metadataStore interface {
	// settings returns the settings that connect a broker to the store.
	settings(c *cluster, id int32) []string
	// brokersNeeded returns how many of a cluster's brokers must run before any of them gets ready.
	brokersNeeded(size int) int
	// remove does what an operator has to do about a broker that has no replicas and is down for good.
	remove(c *cluster, id int32)
	// disconnect keeps a broker from reaching a store that is outside the brokers.
	disconnect(id int32) (reconnect func())
	// faults returns the faults of the store itself.
	faults(c *campaign) []fault
	// leader returns the broker that leads the store, or nil if none does.
	leader(ctx context.Context, c *cluster) *node
	// check fails until the store has recovered from the faults of the brokers.
	check(ctx context.Context, c *cluster) error
}

// zooKeeper is a real ZooKeeper that each broker reaches through a proxy of its own.
type zooKeeper struct {
	t       *testing.T
	server  *peer.Keeper
	session time.Duration
	proxies map[int32]*proxy.Proxy
}

func startZooKeeper(t *testing.T, session time.Duration) *zooKeeper {
	t.Helper()
	server := peer.StartZooKeeper(t, "tickTime=250", "maxSessionTimeout=60000")
	return &zooKeeper{t: t, server: server, session: session, proxies: map[int32]*proxy.Proxy{}}
}

func (z *zooKeeper) settings(c *cluster, id int32) []string {
	if z.proxies[id] == nil {
		z.proxies[id] = proxy.Start(z.t, z.server.Addr)
	}
	addr := z.proxies[id].Addr
	if c.config.names != nil {
		addr = nameserver.Name("zookeeper", addr)
	}
	return []string{
		"zookeeper.connect=" + addr + "/kafka",
		fmt.Sprint("zookeeper.session.timeout.ms=", z.session.Milliseconds()),
		fmt.Sprint("zookeeper.connection.timeout.ms=", patience.Milliseconds()),
	}
}

// awaitNoBrokers waits for the sessions of killed brokers to end, because Kafka exits if its id is still registered.
func (z *zooKeeper) awaitNoBrokers(c *cluster) {
	c.await("the brokers' sessions to expire", func(context.Context) error {
		if ids := peer.ZooKeeperShell(z.t, z.server.Addr, "ls /kafka/brokers/ids\n"); !strings.Contains(ids, "[]") {
			return fmt.Errorf("ZooKeeper says %q", ids)
		}
		return nil
	})
}

func (z *zooKeeper) disconnect(id int32) func() { return z.proxies[id].Stall(proxy.Both, nil) }

func (*zooKeeper) remove(*cluster, int32)                 {}
func (*zooKeeper) brokersNeeded(int) int                  { return 1 }
func (*zooKeeper) leader(context.Context, *cluster) *node { return nil }
func (*zooKeeper) check(context.Context, *cluster) error  { return nil }

func (z *zooKeeper) faults(*campaign) []fault {
	// Both faults may be in effect at once, and the second then finds nothing to do.
	away := false
	interrupt := func(stop, resume func(testing.TB)) func(*node) func() {
		return func(*node) func() {
			if away {
				return nil
			}
			away = true
			stop(z.t)
			return func() { resume(z.t); away = false }
		}
	}
	return []fault{
		{name: "kill ZooKeeper", everywhere: true, begin: interrupt(z.server.Kill, z.server.Up), tolerated: true},
		{name: "pause ZooKeeper", everywhere: true, begin: interrupt(z.server.Pause, z.server.Resume), tolerated: true},
		{name: "cut from ZooKeeper", begin: func(n *node) func() { return z.disconnect(n.id) }, tolerated: long.Enabled(),
			separates: true},
	}
}
