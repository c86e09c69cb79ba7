package wire

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// fakeDisk handles Produce requests as the broker does: it defers their commit, and they are ready after it.
type fakeDisk struct {
	hung chan struct{} // unless it is nil, commits wait until it is closed

	mu      sync.Mutex
	waiting []*promise
	calls   []commitCall
}

type commitCall struct {
	here     bool
	requests int
}

const produceTimeout = time.Second

func (d *fakeDisk) Handle(ctx context.Context, req *Request) Reply {
	p := newPromise(ctx, req)
	p.deadline = time.Now().Add(produceTimeout)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.waiting = append(d.waiting, p)
	req.Deferred.Offer("data", d)
	return Reply{Pending: p, Pipeline: true}
}

func (d *fakeDisk) Commit(here bool) {
	d.mu.Lock()
	round := d.waiting
	d.waiting, d.calls = nil, append(d.calls, commitCall{here, len(round)})
	d.mu.Unlock()
	if d.hung != nil {
		if here {
			<-d.hung
		}
		return
	}
	for _, p := range round {
		reply := produceAnswer()
		p.mu.Lock()
		p.reply = &reply // without a wake-up, since nothing has polled it yet
		p.mu.Unlock()
	}
}

func (d *fakeDisk) want(t *testing.T, calls ...commitCall) {
	t.Helper()
	synctest.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	if !slices.Equal(d.calls, calls) {
		t.Fatalf("commits %+v, want %+v", d.calls, calls)
	}
}

func smallProduce(id int32) []byte { return frame(produceRequest(9, -1, 10), id) }

func TestReceivedRequestsShareOneCommit(t *testing.T) {
	d := new(fakeDisk)
	bubble(t, Config{Handler: d}, stallWindow, func(t *testing.T, _ *Server, dial func() client) {
		c, start := dial(), time.Now()
		c.send(smallProduce(0), smallProduce(1), smallProduce(2))
		c.recvIDs(0, 1, 2)
		c.send(smallProduce(3))
		c.recvIDs(3)
		d.want(t, commitCall{true, 3}, commitCall{true, 1})
		if waited := time.Since(start); waited != 0 {
			t.Errorf("the responses waited %v for a timer", waited)
		}
	})
}

func TestLargeRequestIsCommittedElsewhere(t *testing.T) {
	d := new(fakeDisk)
	bubble(t, Config{Handler: d}, stallWindow, func(t *testing.T, _ *Server, dial func() client) {
		c := dial()
		c.send(frame(produceRequest(9, -1, maxCommitHereBytes), 0))
		c.recvIDs(0)
		d.want(t, commitCall{false, 1})
	})
}

func TestCommitDoesNotWaitForTheRestOfAFrame(t *testing.T) {
	d := new(fakeDisk)
	bubble(t, Config{Handler: d}, stallWindow, func(t *testing.T, _ *Server, dial func() client) {
		c := dial()
		c.send(smallProduce(0), smallProduce(1)[:20])
		c.recvIDs(0)
		d.want(t, commitCall{true, 1})
	})
}

// The first request stands for one that waits for followers, or that is ready at once and whose client does not read.
func TestCommitNeitherDelaysNorAwaitsOlderResponses(t *testing.T) {
	for _, ready := range []bool{false, true} {
		d, first := new(fakeDisk), true
		handler := handlerFunc(func(ctx context.Context, req *Request) Reply {
			if !first {
				return d.Handle(ctx, req)
			}
			if first = false; ready {
				return produceAnswer()
			}
			return Reply{Pending: newPromise(ctx, req), Pipeline: true}
		})
		bubble(t, Config{Handler: handler}, stallWindow, func(t *testing.T, _ *Server, dial func() client) {
			c := dial()
			c.send(smallProduce(0), smallProduce(1))
			d.want(t, commitCall{false, 1})
			c.SetDeadline(time.Time{})
			c.recvIDs(0, 1)
		})
	}
}

func TestCommitIsMadeWhenTheConnectionFails(t *testing.T) {
	d := new(fakeDisk)
	handler := handlerFunc(func(ctx context.Context, req *Request) Reply {
		d.Handle(ctx, req)
		panic("after the append")
	})
	bubble(t, Config{Handler: handler}, stallWindow, func(t *testing.T, _ *Server, dial func() client) {
		c := dial()
		c.send(smallProduce(0))
		c.closed()
		d.want(t, commitCall{false, 1})
	})
}

func TestConnectionOutlivesAHungCommit(t *testing.T) {
	d := new(fakeDisk)
	bubble(t, Config{Handler: d}, stallWindow, func(t *testing.T, s *Server, dial func() client) {
		c := dial()
		for id := range int32(2) { // the second time, the timer has stopped in between
			d.hung = make(chan struct{})
			start := time.Now()
			c.send(smallProduce(id))
			c.recvIDs(id)
			if waited := time.Since(start); waited != produceTimeout {
				t.Errorf("response after %v, want the request's timeout", waited)
			}
			close(d.hung)
			synctest.Wait()
		}
		if n := s.Stats().Connections; n != 1 {
			t.Fatalf("%d connections after the commits have ended, want 1", n)
		}

		d.hung = make(chan struct{})
		defer close(d.hung)
		c.send(smallProduce(2))
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), produceTimeout/2)
		defer cancel()
		if err := s.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Shutdown returned %v, want the end of its context", err)
		}
		if n := s.Stats().Connections; n != 0 {
			t.Errorf("%d connections after Shutdown", n)
		}
	})
}
