package dialing

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/limits/backoff"
)

type conn struct{ closed atomic.Bool }

func (c *conn) Close() error {
	c.closed.Store(true)
	return nil
}

type connectFunc = func(context.Context) (*conn, error)

func after(d time.Duration, c *conn) connectFunc {
	return func(ctx context.Context) (*conn, error) { return c, backoff.Sleep(ctx, d) }
}

func withPool(t *testing.T, test func(*testing.T, *Pool[*conn])) {
	synctest.Test(t, func(t *testing.T) {
		var p Pool[*conn]
		defer p.Close()
		test(t, &p)
	})
}

// retry asks for a connection with a deadline of one second, until it has one or limit has passed.
func retry(p *Pool[*conn], limit time.Duration, connect connectFunc) (c *conn, err error) {
	for end := time.Now().Add(limit); ; {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		c, _, err = p.Get(ctx, "a:1", connect)
		cancel()
		if err == nil || !time.Now().Before(end) {
			return c, err
		}
	}
}

func TestAttemptOutlivesItsCaller(t *testing.T) {
	for _, setup := range []time.Duration{3 * time.Second, 45 * time.Second} {
		withPool(t, func(t *testing.T, p *Pool[*conn]) {
			if _, err := retry(p, setup+time.Second, after(setup, new(conn))); err != nil {
				t.Errorf("with a setup of %v: %v", setup, err)
			}
		})
	}
}

// The proxy sets up one connection at a time, even those that were given up.
func TestRetriesDoNotFeedAnOverload(t *testing.T) {
	withPool(t, func(t *testing.T, p *Pool[*conn]) {
		const callers, setup, backlog = 20, 3 * time.Second, 90 * time.Second
		var queued atomic.Int64
		free := time.Now().Add(backlog)
		proxy := func(ctx context.Context) (*conn, error) {
			turn := free.Add(time.Duration(queued.Add(1)) * setup)
			return new(conn), backoff.Sleep(ctx, time.Until(turn))
		}
		var running sync.WaitGroup
		for range callers {
			running.Go(func() {
				if _, err := retry(p, backlog+2*callers*setup, proxy); err != nil {
					t.Error(err)
				}
			})
		}
		running.Wait()
		if n := queued.Load(); n > 2*callers {
			t.Errorf("%d attempts for %d connections", n, callers)
		}
	})
}

func TestAttemptsThatHangAreOvertaken(t *testing.T) {
	withPool(t, func(t *testing.T, p *Pool[*conn]) {
		for _, step := range []struct{ outage, recovery time.Duration }{
			{time.Second, 0}, {10 * time.Minute, 17 * time.Second}, {time.Second, 0},
		} {
			retry(p, step.outage, after(time.Hour, nil))
			if _, err := retry(p, step.recovery, after(0, new(conn))); err != nil {
				t.Errorf("after %v: %v", step.outage, err)
			}
		}
	})
}

func TestLateErrorIsQuoted(t *testing.T) {
	withPool(t, func(t *testing.T, p *Pool[*conn]) {
		failure := errors.New("no route to host")
		_, err := retry(p, 5*time.Second, func(ctx context.Context) (*conn, error) {
			return nil, errors.Join(failure, backoff.Sleep(ctx, 3*time.Second))
		})
		if errors.Is(err, failure) || !strings.Contains(err.Error(), failure.Error()) {
			t.Errorf("got %v", err)
		}
	})
}

func TestOfferServesAWaitingCaller(t *testing.T) {
	withPool(t, func(t *testing.T, p *Pool[*conn]) {
		idle := new(conn)
		if p.Offer("a:1", idle) {
			t.Fatal("the pool took a connection that nobody waits for")
		}
		time.AfterFunc(time.Millisecond, func() { p.Offer("a:1", idle) })
		if got, err := retry(p, 0, after(time.Hour, nil)); got != idle {
			t.Errorf("got another connection, or %v", err)
		}
	})
}

func TestUnclaimedConnectionsAreClosed(t *testing.T) {
	withPool(t, func(t *testing.T, p *Pool[*conn]) {
		for _, end := range []func(){func() { <-time.After(spareLifetime) }, p.Close} {
			c := new(conn)
			retry(p, 0, after(2*time.Second, c))
			<-time.After(2 * time.Second)
			end()
			if !c.closed.Load() {
				t.Error("the connection is open")
			}
		}
	})
}
