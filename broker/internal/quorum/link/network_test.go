package link

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/testkit/waittest"
	"gregor/wire"
)

func TestCallsShareAConnection(t *testing.T) {
	from, to := listen(t, nil), listen(t, nil, "socket.request.max.bytes=200")
	must(t, from.hello(to.address))
	body, err := from.network.Call(t.Context(), to.address, rpc.Message{Body: make([]byte, rpc.MaxBody)})
	if err != nil || len(body) != rpc.MaxBody {
		t.Errorf("got %d bytes, %v", len(body), err)
	}
	to.open()
	must(t, from.hello(to.address))
	must(t, to.server.Restrict(t.Context()))
	must(t, from.hello(to.address))
	if n := to.server.Stats().Accepted; n != 1 {
		t.Errorf("the calls have used %d connections", n)
	}
}

func TestErrorsOfTheHandler(t *testing.T) {
	from, to := listen(t, nil), listen(t, nil)
	failure := fmt.Errorf("%w: node 2 is, but: %w", rpc.ErrNotLeader, rpc.ErrNotSent)
	to.mux.Handle(rpc.Hello, func(context.Context, rpc.Message) ([]byte, error) { return nil, failure })
	err := from.hello(to.address)
	if !errors.Is(err, rpc.ErrNotLeader) || errors.Is(err, rpc.ErrNotSent) || err.Error() != failure.Error() {
		t.Errorf("got %v", err)
	}
	to.mux.Handle(rpc.Hello, func(context.Context, rpc.Message) ([]byte, error) { panic("bug") })
	if err := from.hello(to.address); err == nil || errors.Is(err, rpc.ErrNotSent) {
		t.Errorf("a panic gives %v", err)
	}
}

func TestStoppedNodeRefusesTheNextCall(t *testing.T) {
	from, to := listen(t, nil), listen(t, nil)
	must(t, from.hello(to.address))
	to.stop()
	waittest.For(t, from.network.nodes[to.address].idle[0].Broken)
	err := from.hello(to.address)
	wantNotSent(t, err, rpc.ErrRefused, to.address)
}

func TestSlowCallsAreBoundedAndDelayNoOtherKind(t *testing.T) {
	from, to := listen(t, nil), listen(t, nil)
	m := rpc.Message{Kind: rpc.Propose, To: rpc.Member{Node: 1, Directory: "d"}}
	to.mux.SetIdentity(m.Quorum, m.To)
	entered, left := make(chan struct{}, 2*maxCalls), make(chan struct{}, 2*maxCalls)
	to.mux.Handle(rpc.Propose, func(ctx context.Context, _ rpc.Message) ([]byte, error) {
		entered <- struct{}{}
		<-ctx.Done()
		left <- struct{}{}
		return nil, nil
	})
	ctx, cancel := context.WithCancel(t.Context())
	var calls sync.WaitGroup
	for range 2 * maxCalls {
		calls.Go(func() {
			if _, err := from.network.Call(ctx, to.address, m); !errors.Is(err, context.Canceled) {
				t.Errorf("got %v", err)
			}
		})
	}
	waittest.For(t, func() bool { return len(entered) == maxCalls })
	must(t, from.hello(to.address))
	if n := to.server.Stats().Accepted; n != maxCalls+1 {
		t.Errorf("the calls have used %d connections", n)
	}
	cancel()
	calls.Wait()
	// The calls are cancelled one by one, so one that waited may still get the place of another.
	waittest.For(t, func() bool { return len(left) >= maxCalls && len(left) == len(entered) })
}

// A former leader does not call its followers again.
func TestIdleConnectionsExpireWithoutAnotherCallToTheirNode(t *testing.T) {
	from, follower, leader := listen(t, nil), listen(t, nil), listen(t, nil)
	to, _ := from.network.lookUp(follower.address, rpc.Hello)
	for range 3 {
		conn, err := from.network.dial(t.Context(), to)
		must(t, err)
		to.idle = append(to.idle, idleConn{conn, time.Now().Add(-2 * idleLifetime)})
	}
	must(t, from.hello(leader.address))
	if len(to.idle) != 1 {
		t.Errorf("%d connections are left, want one for the next call", len(to.idle))
	}
}

func TestCloseEndsCalls(t *testing.T) {
	from, to := listen(t, nil), listen(t, nil)
	to.mux.Handle(rpc.Hello, func(ctx context.Context, _ rpc.Message) ([]byte, error) {
		from.network.Close()
		<-ctx.Done()
		return nil, nil
	})
	if err := from.hello(to.address); err == nil {
		t.Error("the call has succeeded")
	}
	wantNotSent(t, from.hello(to.address), rpc.ErrNotSent, "")
}

func TestBrokerWithoutAQuorum(t *testing.T) {
	from := listen(t, nil)
	router := api.NewRouter(from.config.Quotas)
	router.Add(api.Route{Key: kmsg.ApiVersions, MaxVersion: 3, Handle: api.Respond(noVersions)})
	single, err := wire.New(wire.Config{Handler: router, Supports: router.Supports})
	must(t, err)
	defer single.Shutdown(context.Background())
	addr, err := single.Listen("PLAINTEXT", "127.0.0.1:0", nil)
	must(t, err)
	single.Serve()
	waittest.For(t, func() bool { // on a starved machine, the question for its versions may time out
		err = from.hello(addr.String())
		return errors.Is(err, rpc.ErrUnsupported)
	})
	wantNotSent(t, err, rpc.ErrUnsupported, "start it with the same --cluster")
}

func TestServerOfAnotherProtocol(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	go func() {
		if conn, err := l.Accept(); err == nil {
			conn.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))
			<-t.Context().Done()
			conn.Close()
		}
	}()
	wantNotSent(t, listen(t, nil).hello(l.Addr().String()), rpc.ErrUnsupported, "inter-broker listener")
}

func TestConnectionOutlivesTheCallThatAskedForIt(t *testing.T) {
	to := listen(t, nil)
	impatient, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	proceed := make(chan struct{})
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if impatient.Err() != nil { // only the first attempt can succeed
			<-ctx.Done()
		}
		giveUp()
		<-proceed
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	from := NewNetwork(func(context.Context, string) peers.Dialer { return peers.Dialer{DialContext: dial} })
	defer from.Close()
	_, err := from.Call(impatient, to.address, rpc.Message{})
	wantNotSent(t, err, context.Canceled, to.address)
	close(proceed)
	_, err = from.Call(t.Context(), to.address, rpc.Message{})
	must(t, err)
}
