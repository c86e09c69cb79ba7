package peers

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/meta"
)

func TestPoolClosesOnlyIdleConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t)
		var dialed, open atomic.Int32
		var delay atomic.Int64
		f.answer = func(kmsg.Request) (kmsg.Response, error) {
			time.Sleep(time.Duration(delay.Load()))
			return nil, nil
		}
		dialer := Dialer{DialContext: func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			dialed.Add(1)
			open.Add(1)
			go func() {
				defer open.Add(-1)
				f.serve(t.Context(), server)
			}()
			return client, nil
		}}
		endpoints := []meta.Endpoint{{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: "peer", Port: 1}}
		p := NewPool(dialer, func(int32) (Broker, bool) { return Broker{ID: 3, Endpoints: endpoints}, true })
		defer p.Close()
		askAndRest := func(what string, rest time.Duration, wantDialed, wantOpen int32) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			_, err := p.Request(ctx, 3, &kmsg.WriteTxnMarkersRequest{})
			time.Sleep(rest)
			synctest.Wait()
			if err != nil || dialed.Load() != wantDialed || open.Load() != wantOpen {
				t.Errorf("%s: %v; %d connections were made and %d are open", what, err, dialed.Load(), open.Load())
			}
		}
		askAndRest("first", idleLifetime-time.Second, 1, 1)
		askAndRest("in use", idleLifetime-time.Second, 1, 1)
		delay.Store(int64(3 * idleLifetime))
		askAndRest("a long request", 0, 1, 1)
		delay.Store(0)
		askAndRest("idle", idleLifetime, 1, 0)
		askAndRest("afterwards", 0, 2, 1)
	})
}
