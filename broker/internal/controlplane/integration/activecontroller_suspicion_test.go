package integration_test

import (
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/controlplane/isolation"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

// lingering is a session that outlives its broker, as after kill -9.
type lingering struct{ *brokertest.Session }

func (lingering) Close() error { return nil }

// proxy stands in front of a broker. While gate is locked, nothing reaches the broker.
type proxy struct {
	net.Listener
	gate sync.RWMutex
}

type gatedWriter struct {
	io.Writer
	gate *sync.RWMutex
}

func (w gatedWriter) Write(p []byte) (int, error) {
	w.gate.RLock()
	defer w.gate.RUnlock()
	return w.Writer.Write(p)
}

func (p *proxy) forward(t testing.TB, to string) {
	for {
		in, err := p.Accept()
		if err != nil {
			return
		}
		out, err := kafkatest.Connect(t, to)
		if err != nil {
			in.Close()
			continue
		}
		pipe := func(w io.Writer, r io.Reader) {
			_, _ = io.Copy(w, r)
			in.Close()
			out.Close()
		}
		go pipe(gatedWriter{out, &p.gate}, in)
		go pipe(in, out)
	}
}

// startWithSuspect starts three brokers, of which 2 leads topic a, is reached through the proxy, and keeps its session.
// Each prepare gets that broker before it starts.
func startWithSuspect(t testing.TB, prepare ...func(*brokertest.Broker)) (testCluster, *proxy) {
	settings := []string{"gregor.broker.heartbeat.timeout.ms", "500", "controlled.shutdown.enable", "false"}
	c := testCluster{brokertest.NewCluster(t, 3, settings...).OnZooKeeper()}
	c.Start(0)
	c.Start(1)
	p := &proxy{Listener: kafkatest.Listen(t)}
	settings = append(settings, "broker.id", "2", "advertised.listeners", fmt.Sprint("PLAINTEXT://", p.Addr()))
	c.Brokers[2] = brokertest.NewMember(t, lingering{c.ZooKeeper.Session()}, broker.Config{}, c.Dirs[2], settings...)
	for _, f := range prepare {
		f(c.Brokers[2])
	}
	c.Brokers[2].MustStart()
	go p.forward(t, c.Brokers[2].Addr())
	waittest.For(t, func() bool { return c.Brokers[0].Cluster().Snapshot().IsLive(2) })
	c.CreateTopic("a", []int32{2, 1, 0})
	c.produce("first")
	return c, p
}

func TestKilledLeaderIsReplacedWhileItsSessionLives(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c, p := startWithSuspect(t)
		c.CreateTopic("single", []int32{2})
		p.Close()
		c.Brokers[2].Kill()
		c.WaitForISR("a", 0, 0, 1)
		c.produce("second")
		if state := c.State("single", 0); state.Leader != 2 || !c.Brokers[0].Exists(meta.BrokerPath(2)) {
			t.Errorf("a partition without another replica has %+v", state)
		}
	})
}

func TestWronglySuspectedLeaderFollows(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c, p := startWithSuspect(t)
		func() {
			p.gate.Lock()
			defer p.gate.Unlock()
			c.WaitForISR("a", 0, 0, 1)
			c.produce("second")
		}()
		c.WaitForISR("a", 0, 0, 1, 2)
		waittest.For(t, func() bool { return c.Brokers[2].Partition("a", 0).Log.HighWatermark() >= 2 })
	})
}

// A client that is refused, or whose connection is closed, asks for metadata at once, and may ask the same broker.
func TestReplacedLeaderNeverSendsClientsBackToItself(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		var sentAway atomic.Bool
		c, p := startWithSuspect(t, func(b *brokertest.Broker) {
			brokertest.Replace(b, func(config isolation.Config) isolation.Config {
				turnAway := config.TurnAway
				config.TurnAway = func(reason string, holds bool, keeps func(*replica.Partition) bool, unsure bool) {
					if holds && keeps(b.Partition("a", 0)) {
						t.Error("the broker sends its clients away, and still names itself as their leader")
					}
					if holds && !sentAway.Load() && !b.Partition("a", 0).Leadership().IsLeader {
						t.Error("the broker has refused its clients before it could send them elsewhere")
					}
					turnAway(reason, holds, keeps, unsure)
					sentAway.Store(true)
				}
				return config
			})
		})
		c.WaitForISR("a", 0, 0, 1, 2)
		p.gate.Lock()
		defer p.gate.Unlock()
		waittest.For(t, sentAway.Load)
		waittest.For(t, func() bool { return !c.Brokers[2].Partition("a", 0).Leadership().IsLeader })
	})
}
