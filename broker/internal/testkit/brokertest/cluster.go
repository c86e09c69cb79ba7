package brokertest

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// Cluster is several brokers in one process, with the built-in quorum unless OnZooKeeper is called. The slices are
// indexed by node id, from 0.
type Cluster struct {
	T       testing.TB
	Brokers []*Broker
	Dirs    []string
	// Configs and Settings are what each node has of its own. Settings are alternating keys and values.
	Configs  []broker.Config
	Settings [][]string

	// With the quorum, a node keeps its address.
	Addrs     []string
	listeners []net.Listener // hold the ports of the nodes that have never started

	// On ZooKeeper, each start has a new port and a new session, which ends when the broker is stopped or killed.
	ZooKeeper *ZooKeeper
	Sessions  []*Session

	settings []string
}

// StartCluster starts a new cluster of n nodes, whose controller is node 0. Settings are alternating keys and values.
func StartCluster(t testing.TB, n int, settings ...string) *Cluster {
	t.Helper()
	c := NewCluster(t, n, settings...)
	c.createAll()
	// The other nodes pause between joining the quorum and the election of the controller.
	var first atomic.Pointer[controller.Controller]
	for id, b := range c.Brokers {
		Replace(b, func(own *controller.Controller) *controller.Controller {
			if id == 0 {
				first.Store(own)
			} else {
				waittest.For(t, func() bool { return first.Load() != nil && first.Load().Seated() })
			}
			return own
		})
	}
	c.start(c.Brokers)
	return c
}

// NewCluster returns a cluster whose n nodes are not started yet. Sessions and heartbeats have timeouts that a slow
// machine does not reach; a node that has stopped is noticed by its closed port.
func NewCluster(t testing.TB, n int, settings ...string) *Cluster {
	t.Helper()
	c := &Cluster{T: t, Brokers: make([]*Broker, n), Configs: make([]broker.Config, n), Settings: make([][]string, n)}
	c.settings = append([]string{
		"gregor.broker.heartbeat.timeout.ms", "60000", "gregor.disk.stall.timeout.ms", "60000",
	}, settings...)
	for range n {
		l := kafkatest.Listen(t)
		c.listeners = append(c.listeners, l)
		c.Addrs = append(c.Addrs, l.Addr().String())
		c.Dirs = append(c.Dirs, t.TempDir())
	}
	return c
}

// OnZooKeeper moves a cluster that has not started to a simulated ZooKeeper. It is for tests that control sessions,
// have fewer than three nodes, or run without a majority. The broker that starts first is the controller.
func (c *Cluster) OnZooKeeper() *Cluster {
	c.ZooKeeper, c.Sessions, c.Addrs = NewZooKeeper(c.T), make([]*Session, len(c.Brokers)), nil
	return c
}

// ClosePorts lets the ports of nodes that have never started refuse connections.
func (c *Cluster) ClosePorts(ids ...int32) {
	for _, id := range ids {
		Must(c.T, c.listeners[id].Close())
		c.listeners[id] = nil
	}
}

// New returns a node that is not started yet.
func (c *Cluster) New(id int32) *Broker { return c.create(id, c.Configs[id], c.Settings[id]) }

func (c *Cluster) create(id int32, config broker.Config, own []string) *Broker {
	c.T.Helper()
	if c.ZooKeeper != nil {
		c.Sessions[id] = c.ZooKeeper.Session()
		member := []string{"broker.id", fmt.Sprint(id), "controlled.shutdown.enable", "true"}
		return NewMember(c.T, c.Sessions[id], config, c.Dirs[id], slices.Concat(member, c.settings, own)...)
	}
	config.Listener, c.listeners[id] = c.listeners[id], nil
	listeners := "PLAINTEXT://127.0.0.1:0"
	if i := slices.Index(c.settings, "listeners"); i >= 0 {
		listeners = c.settings[i+1]
	}
	quorum := []string{"gregor.cluster", strings.Join(c.Addrs, ","), "gregor.cluster.session.timeout.ms", "60000"}
	node := []string{"node.id", fmt.Sprint(id), "listeners", strings.Replace(listeners, "127.0.0.1:0", c.Addrs[id], 1)}
	return New(c.T, config, c.Dirs[id], slices.Concat(quorum, c.settings, node, own)...)
}

func (c *Cluster) createAll() {
	for id := range c.Brokers {
		c.Brokers[id] = c.New(int32(id))
	}
}

// StartAll starts all nodes.
func (c *Cluster) StartAll() *Cluster {
	c.T.Helper()
	c.createAll()
	c.start(c.Brokers)
	return c
}

// Start starts nodes on their directories, also after a stop. It waits until the running nodes know each other.
func (c *Cluster) Start(ids ...int32) {
	c.T.Helper()
	var nodes []*Broker
	for _, id := range ids {
		c.Brokers[id] = c.New(id)
		nodes = append(nodes, c.Brokers[id])
	}
	c.start(nodes)
}

// StartWith is Start for one node, with another Config and other Settings for this start only.
func (c *Cluster) StartWith(id int32, config broker.Config, settings ...string) *Broker {
	c.T.Helper()
	c.Brokers[id] = c.create(id, config, settings)
	c.start(c.Brokers[id : id+1])
	return c.Brokers[id]
}

// Launch is StartWith without the wait, for a broker that the others may never reach.
func (c *Cluster) Launch(id int32, config broker.Config, settings ...string) {
	c.T.Helper()
	c.Brokers[id] = c.create(id, config, settings).MustStart()
}

func (c *Cluster) start(nodes []*Broker) {
	c.T.Helper()
	if c.ZooKeeper != nil {
		for _, b := range nodes {
			b.MustStart()
		}
	} else { // the nodes of a quorum wait for each other
		var starts sync.WaitGroup
		errs := make([]error, len(nodes))
		for i, b := range nodes {
			starts.Go(func() { errs[i] = b.Broker.Start(c.T.Context()) })
		}
		c.T.Cleanup(c.StopAll)
		starts.Wait()
		Must(c.T, errs...)
	}
	waittest.Until(c.T, c.checkMetadata)
}

// checkMetadata returns nil if each running node knows a controller and the current addresses of the others.
func (c *Cluster) checkMetadata() error {
	running := c.Running()
	for _, b := range running {
		s := b.Cluster().Snapshot()
		if s.Controller < 0 {
			return fmt.Errorf("node %d knows no controller", b.NodeID())
		}
		for _, other := range running {
			i, live := s.Find(other.NodeID())
			if !live || c.ZooKeeper != nil && s.Brokers[i].Node.Endpoints[0].Port != other.BrokerNode().Endpoints[0].Port {
				return fmt.Errorf("node %d does not know node %d at %s", b.NodeID(), other.NodeID(), other.Addr())
			}
		}
	}
	return nil
}

// StopAll stops all running nodes at once.
func (c *Cluster) StopAll() {
	var stops sync.WaitGroup
	for _, b := range c.Running() {
		stops.Go(b.Stop)
	}
	stops.Wait()
}

// Running returns the brokers that have been started and not stopped.
func (c *Cluster) Running() (running []*Broker) {
	for _, b := range c.Brokers {
		if b == nil {
			continue
		}
		select {
		case <-b.Done():
		default:
			running = append(running, b)
		}
	}
	return running
}
