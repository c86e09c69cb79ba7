package liveness

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/peers"
	"gregor/internal/meta"
	"gregor/internal/protocol"
)

const (
	timeout = time.Second
	other   = 2
)

type behaviour int

const (
	serving behaviour = iota
	paused
	killed
	atLimit // accepts and closes
	throttling
	answeringLate // after the next tick
	losingLargePackets
)

// fixture is a monitor and the one broker that it watches.
type fixture struct {
	*Monitor
	t                       *testing.T
	cache                   cluster.Cache
	needed                  atomic.Bool
	dials, changes, replies atomic.Int32
	tell                    atomic.Pointer[func(*kmsg.ApiVersionsResponse)]
	log                     bytes.Buffer
	reach                   atomic.Pointer[[]byte] // what the other broker reports

	mu        sync.Mutex
	behaviour behaviour
	changed   chan struct{}
	conns     []net.Conn
}

func run(t *testing.T, first behaviour, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t, behaviour: first, changed: make(chan struct{})}
		f.needed.Store(true)
		f.register(1)
		f.Monitor = New(Config{
			Cluster: &f.cache, Timeout: timeout, Needed: f.needed.Load, Dial: f.dial,
			Logger: slog.New(slog.NewTextHandler(&f.log, nil)),
		})
		f.Subscribe(func() { f.changes.Add(1) })
		f.Start()
		defer f.become(killed)
		defer f.Stop()
		synctest.Wait()
		test(f)
	})
}

func (f *fixture) register(epoch int64) {
	node := meta.BrokerNode{Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: "b", Port: 1}}}
	brokers := []cluster.Broker{{ID: 1, Node: node}, {ID: other, Epoch: epoch, Node: node}}
	f.cache.Set(&cluster.Snapshot{Self: 1, Brokers: brokers})
}

func (f *fixture) become(b behaviour) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.behaviour = b
	close(f.changed)
	f.changed = make(chan struct{})
	if b == killed || b == atLimit {
		for _, c := range f.conns {
			c.Close()
		}
	}
}

func (f *fixture) dial(context.Context, string, string) (net.Conn, error) {
	f.dials.Add(1)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.behaviour == killed {
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	client, server := net.Pipe()
	f.conns = append(f.conns, server)
	go f.serve(server)
	return client, nil
}

// awake waits for the end of a pause.
func (f *fixture) awake() behaviour {
	for {
		f.mu.Lock()
		b, changed := f.behaviour, f.changed
		f.mu.Unlock()
		if b != paused {
			return b
		}
		<-changed
	}
}

func (f *fixture) serve(conn net.Conn) {
	defer conn.Close()
	for {
		var size uint32
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return
		}
		request := make([]byte, size)
		io.ReadFull(conn, request)
		resp := kmsg.ApiVersionsResponse{Version: heartbeatVersion}
		if reach := f.reach.Load(); reach != nil {
			resp.UnknownTags.Set(protocol.ReachTag, *reach)
		}
		switch f.awake() {
		case atLimit, killed:
			return
		case losingLargePackets:
			if size > 1500 {
				continue
			}
		case answeringLate:
			time.Sleep(2 * timeout / ticksPerTimeout)
		case throttling:
			resp.ThrottleMillis = 5000
		}
		if tell := f.tell.Load(); tell != nil {
			(*tell)(&resp)
		}
		frame := resp.AppendTo(make([]byte, 8))
		binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
		copy(frame[4:], request[4:8]) // the correlation id
		conn.Write(frame)
		f.replies.Add(1)
	}
}

// after lets d pass, and checks the state and the number of changes so far.
func (f *fixture) after(d time.Duration, want State, changes int32) {
	f.t.Helper()
	<-time.After(d)
	synctest.Wait()
	if got := f.State(other); got != want || f.changes.Load() != changes {
		f.t.Fatalf("the broker is %v after %d changes, want %v after %d", got, f.changes.Load(), want, changes)
	}
}

func TestKilledBrokerIsDownAtOnce(t *testing.T) {
	run(t, serving, func(f *fixture) {
		f.become(killed)
		f.after(10*time.Millisecond, Down, 1)
		f.after(time.Minute, Down, 1)
		f.become(paused) // restarted, and waiting for its old session to expire
		f.after(time.Minute, Down, 1)
		f.become(serving)
		f.after(timeout, Healthy, 2)
		f.Stop()
		if lines := strings.Count(f.log.String(), "\n"); lines != 2 {
			f.t.Errorf("want one line for each change, got:\n%s", &f.log)
		}
	})
}

func TestPausedBrokerIsSilentAfterTheTimeout(t *testing.T) {
	run(t, serving, func(f *fixture) {
		f.become(paused)
		f.after(timeout*9/10, Healthy, 0)
		f.after(timeout*3/10, Silent, 1)
		f.after(time.Minute, Silent, 1)
		f.become(serving)
		f.after(timeout/2, Healthy, 2)
	})
}

func TestRunningBrokerIsNotSuspected(t *testing.T) {
	for name, b := range map[string]behaviour{"idle": serving, "connection limit": atLimit, "quota": throttling} {
		t.Run(name, func(t *testing.T) {
			run(t, serving, func(f *fixture) {
				f.become(b)
				f.after(time.Minute, Healthy, 0)
				if n := f.dials.Load() + f.replies.Load(); n > 75*heartbeatsPerTimeout+10 { // jitter shortens the pauses
					f.t.Errorf("%d connections and heartbeats in a minute", n)
				}
			})
		})
	}
}

func TestFailedHandshakeIsASignOfLife(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t, changed: make(chan struct{})}
		node := meta.BrokerNode{Endpoints: []meta.Endpoint{{Listener: "SSL", Protocol: "SSL", Host: "b", Port: 1}}}
		f.cache.Set(&cluster.Snapshot{Self: 1, Brokers: []cluster.Broker{{ID: other, Node: node}}})
		logger := slog.New(slog.NewTextHandler(&f.log, nil))
		// Even a cause that reads like a dead broker is none: the connection has been accepted.
		refuse := func(string) (*tls.Config, error) { return nil, syscall.ECONNREFUSED }
		f.Monitor = New(Config{
			Cluster: &f.cache, Timeout: timeout, Needed: func() bool { return true }, Dial: f.dial, Logger: logger,
			Security: &peers.Security{TLS: refuse, Logger: logger},
		})
		f.Subscribe(func() { f.changes.Add(1) })
		f.Start()
		defer f.Stop()
		f.after(25*time.Second, Healthy, 0)
		if lines, dials := strings.Count(f.log.String(), "\n"), f.dials.Load(); lines != 1 || dials > 15 {
			t.Errorf("%d connections, and the log has:\n%s", dials, &f.log)
		}
		f.become(killed)
		f.after(loginBackoff, Down, 1)
	})
}

func TestStartingBrokerGetsGrace(t *testing.T) {
	run(t, killed, func(f *fixture) {
		f.after(startGrace, Healthy, 0)
		f.after(2*timeout, Down, 2)
		f.register(2)
		if got := f.State(other); got != Healthy {
			f.t.Errorf("the new registration is %v", got)
		}
		f.after(startGrace, Healthy, 3)
	})
}

// Only the controller knows epochs, so on other brokers a new address may be the only sign of a restart.
func TestSuspicionEndsWithANewAddress(t *testing.T) {
	run(t, serving, func(f *fixture) {
		f.become(killed)
		f.after(10*time.Millisecond, Down, 1)
		f.cache.Update(func(s *cluster.Snapshot) {
			s.Brokers[1].Node.Endpoints = []meta.Endpoint{{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: "b", Port: 2}}
		})
		if got := f.State(other); got != Healthy {
			f.t.Errorf("the broker at its new address is %v", got)
		}
	})
}

func TestOwnPauseIsNotHeldAgainstOthers(t *testing.T) {
	run(t, serving, func(f *fixture) {
		f.become(paused)
		f.after(timeout*9/10, Healthy, 0)
		f.countSilence(timeout/ticksPerTimeout, time.Minute)
		f.after(timeout*9/10, Healthy, 0)
		f.after(timeout*3/10, Silent, 1)
	})
}

func TestNoHeartbeatsUnlessNeeded(t *testing.T) {
	run(t, serving, func(f *fixture) {
		f.become(killed)
		f.needed.Store(false)
		f.after(2*neededInterval, Healthy, 2)
		dials := f.dials.Load()
		f.after(time.Minute+time.Second, Healthy, 2)
		f.needed.Store(true)
		f.Refresh()
		synctest.Wait()
		if got := f.dials.Load() - dials; got != 1 {
			f.t.Errorf("%d connections, want only the one after Refresh", got)
		}
	})
}

func TestTimeoutZeroTurnsItOff(t *testing.T) {
	m := New(Config{})
	m.Subscribe(func() {})
	m.Start()
	m.Refresh()
	defer m.Stop()
	if got := m.State(other); got != Healthy {
		t.Errorf("state is %v", got)
	}
}
