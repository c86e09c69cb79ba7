package integration_test

import (
	"context"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/testkit/waittest"
)

// roles returns the share coordinator of a cluster and another broker.
func roles(c *brokertest.Cluster) (coordinator, other node) {
	leader := c.Leader(replica.ShareStateTopic, 0)
	for _, b := range c.Running() {
		if b != leader {
			other = nodeOf(b)
		}
	}
	return nodeOf(leader), other
}

func TestRemoteCalls(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, settings()...).OnZooKeeper().StartAll()
		keys := nodeOf(c.Controller()).newKeys("t", 30)
		coordinator, other := roles(c)
		if replicas := len(c.State(replica.ShareStateTopic, 0).ISR); replicas != 2 {
			t.Errorf("%d replicas on two brokers", replicas)
		}
		waittest.For(t, func() bool { return other.Partition("t", 29) != nil })
		exercise(t, other, keys[0])

		var writes []<-chan *kerr.Error
		for offset := range int64(20) {
			for _, key := range keys[1:] { // more than there are requests in flight
				writes = append(writes, other.accept(key, offset))
			}
		}
		for _, done := range writes {
			wantError(t, "write", await(t, done), nil)
		}
		for _, key := range keys[1:] {
			coordinator.wantAccepted(key, 19)
		}
	})
}

// Writes from every other broker succeed while the coordinator is killed, and the next one has them all.
func TestLossOfCoordinator(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3, settings()...)
		keys := nodeOf(c.Controller()).newKeys("t", 4)
		old := nodeOf(c.WaitForISR(replica.ShareStateTopic, 0, 0, 1, 2))
		idle := keys[3]
		wantError(t, "write", await(t, old.accept(idle, 0)), nil)
		old.coordinator().PruneSoon()

		const writes = 40
		var halfway, writers sync.WaitGroup
		var written []sharestate.Key
		for i, b := range c.Brokers {
			if b == old.Broker {
				continue
			}
			written = append(written, keys[i])
			halfway.Add(1)
			writers.Go(func() {
				for offset := range int64(writes) {
					done := nodeOf(b).accept(keys[i], offset)
					if offset == writes/2 {
						halfway.Done()
					}
					if err := <-done; err != nil {
						t.Errorf("write %d from broker %d: %v", offset, i, err)
					}
				}
			})
		}
		halfway.Wait()
		waittest.For(t, func() bool { return old.stateLog().StartOffset() > 0 })
		old.Kill()
		writers.Wait()

		back := nodeOf(c.StartWith(old.NodeID(), broker.Config{}))
		back.wantAccepted(idle, 0)
		for _, key := range written {
			back.wantAccepted(key, writes-1)
		}
	})
}

// silentBroker is a cluster.Client for which one broker never responds.
type silentBroker struct {
	cluster.Client
	id      int32
	entered chan struct{}
	ended   chan error
}

func (s silentBroker) Request(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, error) {
	if id != s.id {
		return s.Client.Request(ctx, id, req)
	}
	close(s.entered)
	<-ctx.Done()
	s.ended <- ctx.Err()
	return nil, ctx.Err()
}

func TestCallLeavesASilentCoordinator(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3, settings()...)
		key := nodeOf(c.Controller()).newKeys("t", 1)[0]
		c.WaitForISR(replica.ShareStateTopic, 0, 0, 1, 2)
		old, other := roles(c)
		silent := silentBroker{id: old.NodeID(), entered: make(chan struct{}), ended: make(chan error, 1)}
		other.client.WrapPeers(func(peers cluster.Client) cluster.Client {
			silent.Client = peers
			return silent
		})
		waittest.For(t, func() bool { return other.Partition("t", 0) != nil })
		done := other.accept(key, 0)
		<-silent.entered
		old.Kill()
		wantError(t, "write", await(t, done), nil)
		if err := <-silent.ended; err != context.Canceled {
			t.Errorf("the request ended with %v, not because the coordinator had moved", err)
		}
	})
}
