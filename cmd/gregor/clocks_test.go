package main

import (
	"context"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/broker"
	"gregor/cmd/gregor/internal/clitest"
)

func TestHealthAndStatusNameAWrongClock(t *testing.T) {
	var listeners []net.Listener
	var addrs []string
	for range 3 {
		l := clitest.Listen(t)
		listeners, addrs = append(listeners, l), append(addrs, l.Addr().String())
	}
	var starts sync.WaitGroup
	errs := make([]error, len(addrs))
	for i, shift := range []time.Duration{0, 0, -90 * time.Hour} {
		node, err := broker.New(broker.Config{
			Listener: listeners[i],
			Now:      func() time.Time { return time.Now().Add(shift) },
			Settings: map[string]string{
				"gregor.cluster": strings.Join(addrs, ","), "log.dirs": t.TempDir(), "controlled.shutdown.enable": "false",
				"node.id":                           strconv.Itoa(i + 1),
				"gregor.cluster.session.timeout.ms": "60000", "gregor.broker.heartbeat.timeout.ms": "60000",
			},
		})
		clitest.Check(t, err)
		t.Cleanup(func() { _ = node.Shutdown(context.Background()) }) // the last nodes have no quorum to leave
		starts.Go(func() { errs[i] = node.Start(t.Context()) })
	}
	starts.Wait()
	for _, err := range errs {
		clitest.Check(t, err)
	}
	for command, wantCode := range map[string]int{"health": 0, "health --strict": 1, "cluster status": 0} {
		var code int
		var out, errs string
		reported := func() bool {
			return code == wantCode && strings.Contains(out+errs, "the clock of broker 3 is 3 d") &&
				strings.Contains(out+errs, "behind the cluster's time")
		}
		for deadline := time.Now().Add(2 * time.Minute); !reported(); <-time.After(20 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("gregor %s: code %d\n%s%s", command, code, out, errs)
			}
			code, out, errs = call(nil, append(strings.Fields(command), "-b", addrs[0])...)
		}
	}
}
