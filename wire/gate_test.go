package wire

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testkit/waittest"
)

// essential returns a request that gated serves from the start. It gives its connection priority.
func essential(padding int) kmsg.Request {
	return &kmsg.SASLAuthenticateRequest{SASLAuthBytes: make([]byte, padding)}
}

// gated starts a server with ServeOnly, at which other requests wait for hold.
func gated(t *testing.T, cfg Config, hold time.Duration) (*Server, string) {
	cfg.Handler = handlerFunc(func(ctx context.Context, req *Request) Reply {
		if req.Key == kmsg.CreateTopics.Int16() {
			<-ctx.Done()
		}
		reply := echo(ctx, req)
		reply.Prioritize = req.Key == kmsg.SASLAuthenticate.Int16()
		return reply
	})
	s := prepared(t, cfg, patience)
	addr, err := s.Listen("PLAINTEXT", "127.0.0.1:0", nil)
	if err != nil {
		t.Fatal(err)
	}
	s.ServeOnly(kmsg.SASLAuthenticate.Int16())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.gate.hold = hold
	return s, addr.String()
}

// wasReset checks for the end of a connection after which every client tries again.
func (c client) wasReset() {
	c.Helper()
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ECONNRESET) {
		c.Errorf("got %v, want a reset", err)
	}
}

func dialWithPriority(t *testing.T, addr string) client {
	c := dial(t, addr)
	c.send(frame(essential(0), 1))
	c.recvIDs(1)
	return c
}

func TestRequestsWaitForServe(t *testing.T) {
	ready := false // unguarded, so that the race detector checks the order too
	s, addr := gated(t, Config{Supports: func(key int16) (int16, int16, bool) {
		return 0, 0, key == kmsg.SASLAuthenticate.Int16() || ready
	}}, patience)
	held := dial(t, addr)
	held.send(frame(kmsg.NewPtrMetadataRequest(), 7))
	waittest.For(t, func() bool { return s.Stats().BytesIn > 0 })
	dialWithPriority(t, addr)
	ready = true
	s.Serve()
	held.recvIDs(7)
}

func TestRequestsDoNotWaitLongForServe(t *testing.T) {
	_, addr := gated(t, Config{}, time.Millisecond)
	c := dial(t, addr)
	c.send(frame(kmsg.NewPtrApiVersionsRequest(), 1))
	c.wasReset()
}

func TestRestrictLeavesOnlyConnectionsWithPriority(t *testing.T) {
	s, addr := gated(t, Config{}, patience)
	s.Serve()
	forClients, err := s.Listen("CLIENTS", "127.0.0.1:0", nil)
	if err != nil {
		t.Fatal(err)
	}
	silent, peer, busy := dial(t, addr), dialWithPriority(t, addr), dial(t, addr)
	greeted := dial(t, addr)
	greeted.send(frame(kmsg.NewPtrApiVersionsRequest(), 1))
	greeted.recvIDs(1)
	busy.alive(1)
	busy.send(frame(kmsg.NewPtrCreateTopicsRequest(), 2))
	waittest.For(t, func() bool { return s.Stats().Requests[kmsg.CreateTopics.Int16()] == 1 })
	if err := s.Restrict(t.Context()); err != nil {
		t.Fatal(err)
	}
	busy.recvIDs(2)
	busy.closed()
	silent.wasReset()
	greeted.wasReset()
	if _, err := net.Dial("tcp", forClients.String()); err == nil {
		t.Error("the listener of the clients is still open")
	}

	late := dial(t, addr)
	late.send(frame(kmsg.NewPtrMetadataRequest(), 3))
	late.wasReset()
	peer.send(frame(essential(0), 4))
	peer.recvIDs(4)
	dialWithPriority(t, addr)
}

// A single broker and one on ZooKeeper have no gate.
func TestShutdownResetsNewConnections(t *testing.T) {
	s, addr := running(t, Config{Handler: handlerFunc(echo)})
	silent, greeted, served := dial(t, addr), dial(t, addr), dial(t, addr)
	greeted.send(frame(kmsg.NewPtrApiVersionsRequest(), 1))
	greeted.recvIDs(1)
	served.send(frame(kmsg.NewPtrMetadataRequest(), 1))
	served.recvIDs(1)
	if err := s.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	silent.wasReset()
	greeted.wasReset()
	served.closed()
}

func TestPriorityIsOnlyForTheEssentialKeys(t *testing.T) {
	s, addr := gated(t, Config{}, patience)
	s.Serve()
	peer := dialWithPriority(t, addr)
	peer.send(frame(kmsg.NewPtrMetadataRequest(), 2))
	peer.closed()
}

func TestPriorityIsFreeOfTheLimitsOfClients(t *testing.T) {
	s, addr := gated(t, Config{
		MaxFrame: 200 << 10, QueuedBytes: 1, Limits: Limits{MaxConns: 1, MaxConnsPerIP: 1},
	}, patience)
	s.Serve()
	peer := dialWithPriority(t, addr)
	stalled := dial(t, addr) // gets the only place, and then all the memory
	stalled.send(frame(produceRequest(7, -1, 150<<10), 1)[:100<<10])
	waittest.For(t, func() bool { return s.budget.Used() > 0 })
	peer.send(frame(essential(1<<20), 2))
	peer.recvIDs(2)
	waittest.For(t, func() bool { return s.gate.budget.Used() == 0 })
}

func TestExemptConnectionIsFreeOfTheLimitsOfClients(t *testing.T) {
	handler := handlerFunc(func(ctx context.Context, req *Request) Reply {
		reply := echo(ctx, req)
		reply.Exempt = req.Key == kmsg.SASLAuthenticate.Int16()
		return reply
	})
	s, addr := running(t, Config{
		Handler: handler, MaxFrame: 200 << 10, QueuedBytes: 1, Limits: Limits{MaxConns: 1, MaxConnsPerIP: 1},
	})
	peer := dialWithPriority(t, addr)
	stalled := dial(t, addr) // gets the only place, and then all the memory
	stalled.send(frame(produceRequest(7, -1, 150<<10), 1)[:100<<10])
	waittest.For(t, func() bool { return s.budget.Used() > 0 })
	peer.send(frame(produceRequest(7, -1, 1<<20), 2))
	peer.recvIDs(2)
	waittest.For(t, func() bool { return s.peers.Used() == 0 })
}

func TestPriorityIsNeverIdle(t *testing.T) {
	s, addr := gated(t, Config{IdleTimeout: 100 * time.Millisecond}, patience)
	var peer client
	waittest.For(t, func() bool { // on a starved machine, the first request may come too late
		peer = dial(t, addr)
		peer.Write(frame(essential(0), 1))
		_, err := peer.Read(make([]byte, 100))
		return err == nil
	})
	s.Serve()
	dial(t, addr).closed()
	dial(t, addr).closed()
	peer.send(frame(essential(0), 2))
	peer.recvIDs(2)
}

func TestExemptListenerDoesNotWaitForAPlace(t *testing.T) {
	s, addr := running(t, Config{Handler: handlerFunc(echo), Limits: Limits{MaxConns: 1, Exempt: "INTERNAL"}})
	internal, err := s.Listen("INTERNAL", "127.0.0.1:0", nil)
	if err != nil {
		t.Fatal(err)
	}
	dial(t, addr).alive(1)
	dial(t, internal.String()).alive(2)
}
