package network

import (
	"context"
	"errors"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// cutNetwork never answers a dial that began before healed, and answers the others after a delay.
type cutNetwork struct {
	Network
	healed time.Time
	delay  time.Duration
	err    error
}

func (n cutNetwork) DialContext(ctx context.Context, _, _ string) (net.Conn, error) {
	answer := time.After(n.delay)
	if time.Now().Before(n.healed) {
		answer = nil
	}
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-answer:
		conn, _ := net.Pipe()
		return conn, n.err
	}
}

func TestDialPersistently(t *testing.T) {
	for name, c := range map[string]struct {
		cut, delay, took time.Duration
		err              error
	}{
		"sound":            {},
		"slow":             {delay: 5 * time.Second, took: 5 * time.Second},
		"slow failure":     {delay: 3 * time.Second, took: 3 * time.Second, err: syscall.EHOSTUNREACH},
		"healed":           {cut: 19 * time.Second, took: 20 * time.Second},
		"healed, but down": {cut: 19 * time.Second, took: 20 * time.Second, err: syscall.ECONNREFUSED},
		"never healed":     {cut: time.Hour, took: time.Minute, err: context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			began := time.Now()
			_, err := DialPersistently(ctx, cutNetwork{healed: began.Add(c.cut), delay: c.delay, err: c.err}, "tcp", "a:1")
			if took := time.Since(began); !errors.Is(err, c.err) || took != c.took {
				t.Errorf("%s: got %v after %v, want %v after %v", name, err, took, c.err, c.took)
			}
		})
	}
}
