package brokertest

import (
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/kafkatest"
)

// Quorum is a cluster with the built-in quorum in one process. Its slices are indexed by node id, from 0. It has the
// methods of a Cluster that do not concern ZooKeeper.
type Quorum struct {
	*Cluster
	Addrs []string
	// Configs and Settings are what each node has of its own. Settings are alternating keys and values.
	Configs  []broker.Config
	Settings [][]string

	listeners []net.Listener // hold the ports of the nodes that have never started
}

// StartQuorum starts a new cluster of n nodes. Settings are alternating keys and values. Sessions and heartbeats are
// given timeouts that a slow machine does not reach; a node that has stopped is noticed by its closed port.
func StartQuorum(t *testing.T, n int, settings ...string) *Quorum {
	t.Helper()
	q := NewQuorum(t, n, settings...)
	q.StartAll()
	return q
}

// NewQuorum returns a cluster whose n nodes are not started yet.
func NewQuorum(t *testing.T, n int, settings ...string) *Quorum {
	t.Helper()
	q := &Quorum{Cluster: &Cluster{T: t, Brokers: make([]*Broker, n)}}
	q.Configs, q.Settings = make([]broker.Config, n), make([][]string, n)
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		Must(t, err)
		t.Cleanup(func() { l.Close() })
		q.listeners, q.Addrs, q.Dirs = append(q.listeners, l), append(q.Addrs, l.Addr().String()), append(q.Dirs, t.TempDir())
	}
	q.settings = append([]string{
		"gregor.cluster", strings.Join(q.Addrs, ","),
		"gregor.cluster.session.timeout.ms", "60000",
		"gregor.broker.heartbeat.timeout.ms", "60000",
		"gregor.disk.stall.timeout.ms", "60000",
	}, settings...)
	return q
}

// ClosePorts lets the ports of nodes that have never started refuse connections.
func (q *Quorum) ClosePorts(ids ...int32) {
	for _, id := range ids {
		Must(q.T, q.listeners[id].Close())
		q.listeners[id] = nil
	}
}

// New returns a node that is not started yet.
func (q *Quorum) New(id int32) *Broker {
	q.T.Helper()
	config := q.Configs[id]
	config.Listener, q.listeners[id] = q.listeners[id], nil
	listeners := "PLAINTEXT://127.0.0.1:0"
	if i := slices.Index(q.settings, "listeners"); i >= 0 {
		listeners = q.settings[i+1]
	}
	own := []string{"node.id", strconv.Itoa(int(id)), "listeners", strings.Replace(listeners, "127.0.0.1:0", q.Addrs[id], 1)}
	return New(q.T, config, q.Dirs[id], slices.Concat(q.settings, own, q.Settings[id])...)
}

// Start starts nodes on their directories, also after a stop. It waits until the running nodes know each other.
func (q *Quorum) Start(ids ...int32) {
	q.T.Helper()
	var starts sync.WaitGroup
	errs := make([]error, len(q.Brokers))
	for _, id := range ids {
		b := q.New(id)
		q.Brokers[id] = b
		starts.Go(func() { errs[id] = b.Broker.Start(q.T.Context()) })
	}
	q.T.Cleanup(q.StopAll)
	starts.Wait()
	Must(q.T, errs...)
	running := q.Running()
	kafkatest.WaitFor(q.T, func() bool {
		return !slices.ContainsFunc(running, func(b *Broker) bool {
			s := b.Cluster().Snapshot()
			return s.Controller < 0 || slices.ContainsFunc(running, func(other *Broker) bool { return !s.IsLive(other.NodeID()) })
		})
	})
}

// StartAll starts all nodes at once.
func (q *Quorum) StartAll() {
	q.T.Helper()
	ids := make([]int32, len(q.Brokers))
	for i := range ids {
		ids[i] = int32(i)
	}
	q.Start(ids...)
}

// StopAll stops all running nodes at once.
func (q *Quorum) StopAll() {
	var stops sync.WaitGroup
	for _, b := range q.Running() {
		stops.Go(b.Stop)
	}
	stops.Wait()
}
