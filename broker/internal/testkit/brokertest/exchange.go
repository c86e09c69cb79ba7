package brokertest

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
	"gregor/wire"
)

// Exchange is a request that the test polls in place of a connection. Time stands still for it until Expire, so a test
// can tell a request that waits from one that is slow.
type Exchange struct {
	t       testing.TB
	request kmsg.Request
	reply   wire.Reply
	woken   chan struct{}
	now     time.Time
	cancel  context.CancelFunc
}

// Call passes a request to the broker's handler, as a client of the first listener.
func (b *Broker) Call(version int16, r kmsg.Request) *Exchange {
	b.T.Helper()
	r.SetVersion(version)
	decoded := kmsg.RequestForKey(r.Key()) // without the fields that the version lacks
	decoded.SetVersion(version)
	local, err := net.ResolveTCPAddr("tcp", b.Addr())
	Must(b.T, err, decoded.ReadFrom(r.AppendTo(nil)))

	ctx, cancel := context.WithCancel(b.T.Context())
	c := &Exchange{t: b.T, request: decoded, woken: make(chan struct{}, 1), now: time.Now(), cancel: cancel}
	conn := &wire.ConnInfo{Listener: "PLAINTEXT", Local: local, Remote: local}
	c.reply = b.Handle(ctx, &wire.Request{Key: r.Key(), Version: version, Body: decoded, Conn: conn, Wake: c.wake})
	b.T.Cleanup(func() {
		if c.reply.Pending != nil {
			c.reply.Pending.Cancel()
		}
	})
	return c
}

func (c *Exchange) wake() {
	select {
	case c.woken <- struct{}{}:
	default:
	}
}

func (c *Exchange) poll() {
	if reply, ready := c.reply.Pending.Poll(c.now); ready {
		c.reply = reply
	}
}

// WantWaiting fails the test if the response is ready.
func (c *Exchange) WantWaiting(why string) *Exchange {
	c.t.Helper()
	if c.reply.Pending != nil {
		c.poll()
	}
	if c.reply.Pending == nil {
		c.t.Fatalf("%s: want the request to wait, got %+v", why, c.Response())
	}
	return c
}

// Expire moves the time on to the request's next deadline.
func (c *Exchange) Expire() *Exchange {
	if c.reply.Pending != nil {
		c.now = c.reply.Pending.Deadline()
		c.poll()
	}
	return c
}

// Interrupt does to the request what a broker that stops does.
func (c *Exchange) Interrupt() *Exchange {
	c.cancel()
	c.wake()
	return c
}

// Mute returns for how long the connection would be throttled after the response.
func (c *Exchange) Mute() time.Duration { return c.reply.Mute }

// Response polls the request whenever it is woken, and returns its response. It can be called once.
func (c *Exchange) Response() kmsg.Response {
	c.t.Helper()
	for c.reply.Pending != nil {
		select {
		case <-c.woken:
			c.poll()
		case <-time.After(kafkatest.Timeout):
			c.t.Fatalf("request is not woken: %+v", c.request)
		}
	}
	var out wire.Payload
	c.reply.Body.Encode(&out, c.request.GetVersion())
	flat, err := out.Flatten()
	resp := c.request.ResponseKind()
	Must(c.t, err, resp.ReadFrom(flat))
	return resp
}

// Left returns the time until the next deadline of a request that waits.
func (c *Exchange) Left() time.Duration { return c.reply.Pending.Deadline().Sub(c.now) }
