package replication

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"testing"
	"time"

	"gregor/compat/internal/long"
	"gregor/internal/testkit/readertest"
	"gregor/internal/testkit/responsetest"
)

// watch shows a client's connection to the checker of responses, if the cluster has one.
func (c *cluster) watch(conn net.Conn, address string) net.Conn {
	if c.responses == nil {
		return conn
	}
	for _, n := range c.members() {
		if n.addr == address {
			return noticingConn{c.responses.Watch(conn, n.id), c.stalls}
		}
	}
	return conn // it has just left the cluster
}

// checkResponses fails the test if any response so far has broken a rule.
func (c *cluster) checkResponses() {
	c.t.Helper()
	c.note("%d responses were checked", c.responses.Responses())
	if err := c.responses.Err(); err != nil {
		c.t.Error(err)
	}
}

// startChecker makes the clients of the cluster show their connections to a checker of responses.
func (c *cluster) startChecker() {
	c.responses = responsetest.New(func(format string, args ...any) {
		c.t.Logf("%s %s", time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
	})
	c.stalls = newStalls(c.responses.Separate)
	// The logs of the brokers follow a failure, and a report may keep only the end of the output.
	c.t.Cleanup(func() {
		if err := c.responses.Err(); err != nil {
			c.t.Log(err)
		}
	})
}

// startReaders starts the load of package readertest. The caller must stop it.
func (c *cluster) startReaders(seed uint64, pace time.Duration) (readers *readertest.Load) {
	c.t.Helper()
	o := readertest.Options{
		Seed: seed, Pace: pace, Timeout: requestTimeout, Replicas: replicationFactor, Tiered: c.config.bucket != "",
		Racks: []string{rack(1), rack(3)}, Servers: c.seeds, Dial: c.dial,
	}
	c.await("the topics of the readers", func(context.Context) (err error) {
		readers, err = readertest.Start(c.t.Context(), o)
		return err
	})
	return readers
}

// ofReaders reports whether the partition belongs to the load of package readertest.
func (p partition) ofReaders() bool { return strings.HasPrefix(p.topic, readertest.TopicPrefix) }

// TestReadersAtFullSpeed looks for the races that have no I/O in them, which virtual time cannot open. Clients hardly
// pause, the leaders move every second, and a broker is killed now and then.
func TestReadersAtFullSpeed(t *testing.T) {
	long.Only(t)
	c := startCluster(t, clusterConfig{software: gregor, store: quorum{}, checksResponses: true, options: asInProduction()})
	defer c.close()
	defer c.checkResponses()
	readers := c.startReaders(flags.seed, 4*time.Millisecond)
	defer readers.Stop()
	readers.AddBusyFetchers()
	random := rand.New(rand.NewPCG(flags.seed, 0))
	for began := time.Now(); time.Since(began) < flags.duration && sleep(t.Context(), time.Second); {
		readers.MoveLeaders()
		if random.IntN(8) == 0 {
			victim := c.nodes[random.IntN(len(c.nodes))]
			victim.kill()
			victim.start(gregor)
		}
	}
	c.awaitHealthy()
}
