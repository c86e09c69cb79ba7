package wire

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/testkit/waittest"
)

// inShortWait completes fetches until one waits outside the socket, and returns that one.
func inShortWait(t *testing.T) (*Server, client, *promise) {
	h := newParking()
	var served atomic.Pointer[conn]
	s, addr := running(t, Config{Handler: handlerFunc(func(ctx context.Context, req *Request) Reply {
		served.Store(req.Conn.conn)
		return h.Handle(ctx, req)
	})})
	c := dial(t, addr)
	for {
		c.send(frame(fetchRequest(), 0))
		p := h.next(t)
		var short bool
		waittest.For(t, func() bool {
			short = served.Load().short.parked.Load()
			return short || served.Load().parked.Load()
		})
		if short {
			return s, c, p
		}
		p.complete(fetchAnswer())
		c.recvIDs(0)
	}
}

func TestShortWaitKeepsTheOrderOfRequests(t *testing.T) {
	_, c, p := inShortWait(t)
	c.send(frame(metadataRequest(), 1))
	p.complete(fetchAnswer())
	c.recvIDs(0, 1)
}

func TestShortWaitNoticesAHangup(t *testing.T) {
	_, c, p := inShortWait(t)
	c.Close()
	waitFor(t, "Cancel", p.cancelled)
}

func TestWakesDoNotProlongAShortWait(t *testing.T) {
	s, c, p := inShortWait(t)
	c.Close()
	waittest.For(t, func() bool {
		p.wake()
		return s.Stats().Connections == 0
	})
}

func TestShutdownEndsAShortWait(t *testing.T) {
	s, c, p := inShortWait(t)
	if err := s.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "Cancel", p.cancelled)
	c.closed()
}

func TestWhichWaitsAreShort(t *testing.T) {
	const ms = time.Millisecond
	for name, test := range map[string]struct {
		key                  int16
		gap, waited, maxWait time.Duration
		want                 bool
	}{
		"busy partition":  {keyFetch, ms, ms, 500 * ms, true},
		"quiet partition": {keyFetch, 2 * shortWaitGap, ms, 500 * ms, false},
		"after the timer": {keyFetch, ms, shortWaitLimit, 500 * ms, false},
		"early deadline":  {keyFetch, ms, ms, 10 * ms, false},
		"another request": {keyProduce, ms, ms, 500 * ms, false},
	} {
		var c conn
		now := time.Now()
		c.short.noteResponse(now.Add(-test.gap), c.wake)
		c.short.noteResponse(now, c.wake)
		c.short.stop()
		c.answers.push(&slot{req: Request{Key: test.key}, pending: new(promise), deadline: now.Add(test.maxWait)})
		if got := c.expectsShortWait(now.Add(test.waited)); got != test.want {
			t.Errorf("%s: short is %v, want %v", name, got, test.want)
		}
	}
}

// There is no timer here that would make up for a lost wake.
func TestShortWaitLosesNoWake(t *testing.T) {
	var c conn
	c.short.signal = make(chan struct{}, 1)
	for range 5000 {
		var wakers sync.WaitGroup
		c.woken.Store(false)
		wakers.Go(c.wake)
		wakers.Go(c.wake)
		c.short.wait(&c.woken)
		wakers.Wait()
		if len(c.short.signal) > 0 {
			t.Fatal("a signal is left over, so a later wake could block")
		}
	}
}
