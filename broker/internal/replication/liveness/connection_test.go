package liveness

import (
	"context"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestBrokerBehindASlowProxyIsHealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t}
		f.register(1)
		dial := func(context.Context, string, string) (net.Conn, error) {
			f.dials.Add(1)
			client, server := net.Pipe()
			time.AfterFunc(8*time.Second, func() { f.serve(server) })
			return client, nil
		}
		f.Monitor = New(Config{
			Cluster: &f.cache, Timeout: timeout, Needed: func() bool { return true }, Dial: dial,
			Logger: slog.New(slog.DiscardHandler),
		})
		f.Subscribe(func() { f.changes.Add(1) })
		f.Start()
		defer f.Stop()
		f.after(time.Minute, Healthy, 0)
		if n := f.dials.Load(); n > 3 {
			t.Errorf("%d attempts to connect", n)
		}
	})
}
