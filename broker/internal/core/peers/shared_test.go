package peers

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/dialing"
	"gregor/internal/meta"
)

const proxyDelay = 3 * time.Second

// behindSlowProxy returns a dialer whose connections are accepted at once, and reach f after proxyDelay.
func behindSlowProxy(t *testing.T, f *fake) (Dialer, []meta.Endpoint) {
	d := Dialer{Shared: new(dialing.Pool[*Conn])}
	t.Cleanup(d.Shared.Close)
	d.DialContext = func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		time.AfterFunc(proxyDelay, func() { f.serve(t.Context(), server) })
		return client, nil
	}
	return d, []meta.Endpoint{{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: "h", Port: 1}}
}

func TestAbandonedAttemptServesTheNextDialUnlessItHasEnded(t *testing.T) {
	for idle, want := range map[time.Duration]time.Duration{time.Hour: 0, time.Second: proxyDelay} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(t)
			f.idle = idle
			d, at := behindSlowProxy(t, f)
			d.Timeout = time.Second
			if _, err := d.Dial(t.Context(), at, nil); err == nil {
				t.Fatal("the dial has outlasted its timeout")
			}
			<-time.After(2 * proxyDelay)
			d.ClientID, d.Timeout = "next", time.Minute
			began := time.Now()
			c := dial(t, d, at)
			if took := time.Since(began); took != want || c.clientID != d.ClientID || c.timeout != d.Timeout {
				t.Errorf("got client id %q and timeout %v after %v, want %v", c.clientID, c.timeout, took, want)
			}
		})
	}
}

func TestAbandonedPollKeepsACostlyConnectionIfAnsweredSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t)
		f.answer = func(req kmsg.Request) (kmsg.Response, error) {
			select {
			case <-time.After(time.Duration(req.(*kmsg.FetchRequest).MaxWaitMillis) * time.Millisecond):
			case <-t.Context().Done():
			}
			return req.ResponseKind(), nil
		}
		d, at := behindSlowProxy(t, f)
		c := dial(t, d, at)
		abandon, cancel := context.WithCancel(t.Context())
		cancel()
		for _, wait := range []int32{500, 5000} {
			_, err := c.Poll(t.Context(), abandon, &kmsg.FetchRequest{Version: 17, MaxWaitMillis: wait}, new([]byte))
			if c.Broken() != (wait > 500) {
				t.Errorf("a fetch that waits %d ms gives %v", wait, err)
			}
		}
	})
}
