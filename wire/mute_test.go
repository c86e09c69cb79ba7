package wire

import (
	"context"
	"fmt"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testkit/waittest"
)

// TestMute: the answer comes at once and says how long the client has to be quiet; what it sent behind is handled when that is over, also when nothing
// else happens on the connection.
func TestMute(t *testing.T) {
	const mute = 150 * time.Millisecond
	handled := make(chan time.Time, 2)
	_, addr := running(t, Config{Handler: muting(mute, handled)})
	c := dial(t, addr)
	c.send(frame(metadataRequest(), 1), frame(metadataRequest(), 2))
	_, body := c.recv()
	resp := versioned(kmsg.NewPtrMetadataRequest(), 9).ResponseKind().(*kmsg.MetadataResponse)
	if err := resp.ReadFrom(body[1:]); err != nil || resp.ThrottleMillis != int32(mute.Milliseconds()) {
		t.Errorf("throttle time is %d ms, %v", resp.ThrottleMillis, err)
	}
	c.recvIDs(2)
	first := <-handled
	if waited := (<-handled).Sub(first); waited < mute {
		t.Errorf("the second request was handled after %v, want %v", waited, mute)
	}
}

// muting asks for quiet after each request.
func muting(mute time.Duration, handled chan<- time.Time) handlerFunc {
	return func(_ context.Context, req *Request) Reply {
		handled <- time.Now()
		return Reply{Body: Message(req.Body.ResponseKind()), Mute: mute}
	}
}

// TestMuteIsNotIdle: that a connection was quiet is not held against it.
func TestMuteIsNotIdle(t *testing.T) {
	const mute, idle = 150 * time.Millisecond, 120 * time.Millisecond
	handled := make(chan time.Time, 3)
	bubble(t, Config{IdleTimeout: idle, Handler: muting(mute, handled)}, stallWindow, func(t *testing.T, _ *Server, dial func() client) {
		c, start := dial(), time.Now()
		c.send(frame(metadataRequest(), 1), frame(metadataRequest(), 2))
		c.recvIDs(1)
		if d := time.Since(start); d != 0 {
			t.Errorf("the answer came after %v", d)
		}
		c.recvIDs(2)
		pass(mute + idle - time.Millisecond)
		c.send(frame(metadataRequest(), 3))
		c.recvIDs(3)
		for _, want := range []time.Duration{0, mute, 2*mute + idle - time.Millisecond} {
			if got := (<-handled).Sub(start); got != want {
				t.Errorf("handled after %v, want %v", got, want)
			}
		}
		pass(mute + idle)
		c.closed()
	})
}

// TestMuteWithoutAnswer: acks 0 has no answer, and its connection is held up too.
func TestMuteWithoutAnswer(t *testing.T) {
	const mute = 100 * time.Millisecond
	handled := make(chan time.Time, 2)
	_, addr := running(t, Config{Handler: handlerFunc(func(ctx context.Context, req *Request) Reply {
		handled <- time.Now()
		if req.Key == 0 {
			return Reply{Silent: true, Mute: mute}
		}
		return echo(ctx, req)
	})})
	c := dial(t, addr)
	c.send(frame(produceRequest(9, 0, 100), 1), frame(metadataRequest(), 2))
	c.recvIDs(2)
	if first := <-handled; (<-handled).Sub(first) < mute {
		t.Error("the second request did not wait")
	}
}

// TestMutedConnectionsEnd: neither a peer that leaves nor a stop of the server waits for a muted connection.
func TestMutedConnectionsEnd(t *testing.T) {
	s, addr := running(t, Config{Handler: handlerFunc(func(_ context.Context, req *Request) Reply {
		return Reply{Body: Message(req.Body.ResponseKind()), Mute: time.Hour}
	})})
	leaver, stayer := dial(t, addr), dial(t, addr)
	for _, c := range []client{leaver, stayer} {
		c.send(frame(metadataRequest(), 1))
		c.recvIDs(1)
	}
	leaver.Close()
	waittest.For(t, func() bool { return s.Stats().Connections == 1 })
}

// TestDelay: a connection that is made too soon after others is closed after a while, unanswered, and the server does not wait for it when it stops.
func TestDelay(t *testing.T) {
	var asked atomic.Int64
	s, addr := running(t, Config{Handler: handlerFunc(echo), Delay: func(peer netip.Addr) time.Duration {
		switch asked.Add(1) {
		case 1:
			return 0
		case 2:
			return 10 * time.Millisecond
		}
		return time.Hour
	}})
	served := dial(t, addr)
	served.send(frame(metadataRequest(), 1))
	served.recvIDs(1)
	if n, err := dial(t, addr).Read(make([]byte, 1)); err == nil {
		t.Errorf("%d bytes for a connection that was to be closed", n)
	}
	dial(t, addr)
	waittest.For(t, func() bool { return asked.Load() == 3 })
	if n := s.Stats().Closed[reasonRate.String()]; n < 1 {
		t.Errorf("%d counted", n)
	}
}

// TestMutedInTheMiddleOfAFrame: a large frame that was begun before its client is held up is finished, since others may wait for its memory. The next
// one is not begun.
func TestMutedInTheMiddleOfAFrame(t *testing.T) {
	for _, budget := range []int64{10 << 10, 1 << 20} {
		t.Run(fmt.Sprint(budget), func(t *testing.T) { mutedInAFrame(t, budget) })
	}
}

func mutedInAFrame(t *testing.T, budget int64) {
	promises := make(chan *promise, 1)
	s, addr := running(t, Config{QueuedBytes: budget, Handler: handlerFunc(func(ctx context.Context, req *Request) Reply {
		if req.Size > 1<<10 {
			return echo(ctx, req)
		}
		p := newPromise(ctx, req)
		promises <- p
		return Reply{Pending: p, Pipeline: true}
	})})
	muted, other := dial(t, addr), dial(t, addr)
	large := frame(produceRequest(9, -1, 100<<10), 2)
	muted.send(frame(produceRequest(9, -1, 10), 1), large[:50<<10])
	waittest.For(t, func() bool { return s.Stats().QueuedBytes > 10<<10 })
	(<-promises).complete(Reply{Body: Message(produceRequest(9, -1, 1).ResponseKind()), Mute: time.Hour})
	muted.recvIDs(1)
	muted.send(large[50<<10:], large)
	other.send(large) // with the small budget it waits for that
	other.recvIDs(2)
	muted.recvIDs(2)
	waittest.For(t, func() bool { return s.Stats().QueuedBytes == 0 })
	if n := s.Stats().Requests[keyProduce]; n != 3 {
		t.Errorf("%d requests were handled, want 3", n)
	}
}
