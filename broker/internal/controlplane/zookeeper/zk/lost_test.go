package zk

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-zookeeper/zk"

	"gregor/broker/internal/core/network"
	"gregor/internal/meta"
)

// below is a chroot of this run of the test's own.
func below(t *testing.T, addr string) string {
	return fmt.Sprintf("%s/%s-%s", addr, strings.ToLower(t.Name()), rand.Text()[:8])
}

// TestAnswerLost: what was made before its answer was lost is not made again, nor told as a failure.
func TestAnswerLost(t *testing.T) {
	p := startProxy(t, server(t))
	tree := open(t, below(t, p.addr))
	for _, step := range []struct {
		ops  []meta.Op
		path string
		want string // version and data; "none" for no node
	}{
		{[]meta.Op{meta.CreateOp("/a", []byte("1"), meta.Persistent)}, "/a", "0 1"},
		{[]meta.Op{meta.SetOp("/a", []byte("2"), 0)}, "/a", "1 2"},
		{[]meta.Op{meta.CheckOp("/a", 1), meta.SetOp("/a", []byte("3"), 1)}, "/a", "2 3"},
		{[]meta.Op{meta.SetOp("/a", []byte("4"), 2), meta.SetOp("/a", []byte("5"), 3)}, "/a", "4 5"},
		{[]meta.Op{meta.CreateOp("/b", nil, meta.Persistent), meta.SetOp("/b", []byte("6"), 0), meta.CreateOp("/b/c", nil, meta.Persistent)}, "/b", "1 6"},
		{[]meta.Op{meta.CreateOp("/e", []byte("7"), meta.Ephemeral)}, "/e", "0 7"},
		{[]meta.Op{meta.CreateOp("/d", nil, meta.Persistent), meta.DeleteOp("/d", 0)}, "/d", "none"},
		{[]meta.Op{meta.DeleteOp("/a", 4)}, "/a", "none"},
	} {
		p.drop(0)
		if err := tree.Multi(t.Context(), step.ops...); err != nil || !p.dropped() {
			t.Errorf("%s %s: %v, answer lost: %v", step.ops[0].Kind(), step.path, err, p.dropped())
		}
		got := "none"
		if data, version, err := tree.Get(t.Context(), step.path); err == nil {
			got = fmt.Sprintf("%d %s", version, data)
		} else if !errors.Is(err, meta.ErrNoNode) {
			t.Error(err)
		}
		if got != step.want {
			t.Errorf("%s %s left %q, want %q", step.ops[0].Kind(), step.path, got, step.want)
		}
	}
}

// TestAnswerLostToOthers: what somebody else made meanwhile is not taken for ours.
func TestAnswerLostToOthers(t *testing.T) {
	p := startProxy(t, server(t))
	chroot := below(t, "")
	tree, other := open(t, p.addr+chroot), open(t, p.target+chroot)
	for _, op := range []meta.Op{meta.CreateOp("/a", []byte("theirs"), meta.Persistent), meta.CreateOp("/e", []byte("same"), meta.Ephemeral)} {
		if err := other.Multi(t.Context(), op); err != nil {
			t.Fatal(err)
		}
	}
	for _, op := range []meta.Op{meta.CreateOp("/a", []byte("ours"), meta.Persistent), meta.CreateOp("/e", []byte("same"), meta.Ephemeral)} {
		p.drop(0)
		if err := tree.Multi(t.Context(), op); !errors.Is(err, meta.ErrNodeExists) || !p.dropped() {
			t.Errorf("%s: %v, answer lost: %v", op.Path(), err, p.dropped())
		}
	}
}

// TestUnwritable: a connection that takes nothing any more is one that is lost.
func TestUnwritable(t *testing.T) {
	tree := open(t, below(t, server(t)))
	for n := range 3 {
		tree.dialer.mu.Lock()
		err := tree.dialer.now.(*net.TCPConn).CloseWrite()
		tree.dialer.mu.Unlock()
		if err != nil {
			t.Fatal(err)
		}
		if err := tree.Multi(t.Context(), meta.CreateOp(fmt.Sprintf("/n%d", n), nil, meta.Persistent)); err != nil {
			t.Error(err)
		}
	}
}

// TestStandsStill: no call waits longer than its context for a ZooKeeper that stands still; the library waits for 20 s.
func TestStandsStill(t *testing.T) {
	p := startProxy(t, server(t))
	tree, err := Open(t.Context(), Options{Connect: below(t, p.addr), SessionTimeout: 30 * time.Second, ConnectTimeout: 20 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	p.stall(true)
	for name, call := range map[string]func(context.Context) error{
		"get":      func(ctx context.Context) error { _, _, err := tree.Get(ctx, "/"); return err },
		"born":     func(ctx context.Context) error { _, err := tree.Born(ctx, "/"); return err },
		"children": func(ctx context.Context) error { _, err := tree.Children(ctx, "/"); return err },
		"watch":    func(ctx context.Context) error { _, err := tree.Watch(ctx, "/"); return err },
		"multi":    func(ctx context.Context) error { return tree.Multi(ctx, meta.CreateOp("/a", nil, meta.Persistent)) },
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		began := time.Now()
		if err := call(ctx); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) > 10*time.Second {
			t.Errorf("%s: %v after %v", name, err, time.Since(began))
		}
		cancel()
	}
	if err := tree.Close(); err != nil { // ends those that were given up; goleak looks
		t.Error(err)
	}
}

// endSession cuts a tree off until its session has ended, as another sees, and returns what the tree says of that.
func (p *proxy) endSession(t *testing.T, tree, other *Tree) (expired <-chan struct{}) {
	t.Helper()
	if err := tree.Multi(t.Context(), meta.CreateOp("/e", nil, meta.Ephemeral)); err != nil {
		t.Fatal(err)
	}
	events, err := other.Watch(t.Context(), "/e")
	if err != nil {
		t.Fatal(err)
	}
	expired = tree.Expired()
	p.cut(true)
	for there := true; there; {
		<-events
		_, _, err := other.Get(t.Context(), "/e")
		there = err == nil
	}
	p.cut(false)
	return expired
}

// TestUserOfTheNextSession: the user is given again when a session has ended, and its nodes are its own.
func TestUserOfTheNextSession(t *testing.T) {
	p, chroot := startProxy(t, server(t)), below(t, "")
	tree, err := Open(t.Context(), Options{Connect: p.addr + chroot, SessionTimeout: 4 * time.Second, ConnectTimeout: 20 * time.Second, SetACL: true, Digest: "a:b"})
	if err != nil {
		t.Fatal(err)
	}
	defer tree.Close()
	other := open(t, p.target+chroot)
	create := func(ops ...meta.Op) {
		t.Helper()
		if err := tree.Multi(t.Context(), ops...); err != nil {
			t.Fatal(err)
		}
	}
	<-p.endSession(t, tree, other)
	create(meta.CreateOp("/config", nil, meta.Persistent), meta.CreateOp("/config/users", []byte("secret"), meta.Persistent))
	for _, path := range []string{"/config", "/config/users"} {
		err := other.Multi(t.Context(), meta.CheckOp("/config", meta.AnyVersion), meta.SetOp(path, nil, meta.AnyVersion))
		if !errors.Is(err, zk.ErrNoAuth) || !strings.Contains(err.Error(), "gregor.zookeeper.digest") || !strings.Contains(err.Error(), path+":") {
			t.Errorf("another may change %s, or is not told what to do: %v", path, err)
		}
	}
	if _, _, err := other.Get(t.Context(), "/config"); err != nil {
		t.Errorf("another may not read /config: %v", err)
	}
	if _, _, err := other.Get(t.Context(), "/config/users"); !errors.Is(err, zk.ErrNoAuth) {
		t.Errorf("another may read /config/users: %v", err)
	}
}

// TestUserAnswerLost: a connection that ends while the user is given does not end the start.
func TestUserAnswerLost(t *testing.T) {
	p := startProxy(t, server(t))
	p.drop(1) // after the greeting
	tree, err := Open(t.Context(), Options{Connect: below(t, p.addr), SessionTimeout: 6 * time.Second, ConnectTimeout: 20 * time.Second, SetACL: true, Digest: "a:b"})
	if err != nil {
		t.Fatal(err)
	}
	if err := tree.Close(); err != nil || !p.dropped() {
		t.Errorf("%v, answer lost: %v", err, p.dropped())
	}
}

// TestTooLarge: a node that ZooKeeper would end the connection for is refused.
func TestTooLarge(t *testing.T) {
	tree := open(t, below(t, server(t)))
	if err := tree.Multi(t.Context(), meta.CreateOp("/a", make([]byte, maxStep), meta.Persistent)); !errors.Is(err, meta.ErrTooLarge) {
		t.Errorf("error %v", err)
	}
	most := make([]byte, maxStep-opOverhead-len(tree.full("/a")))
	if err := tree.Multi(t.Context(), meta.CreateOp("/a", most, meta.Persistent)); err != nil {
		t.Error(err)
	}
	if data, _, err := tree.Get(t.Context(), "/a"); err != nil || !bytes.Equal(data, most) {
		t.Errorf("%d bytes, %v", len(data), err)
	}
}

// TestFailedWrite: the library must not hear of it. It ends the request twice, and for the user's again there is no room for the second end.
func TestFailedWrite(t *testing.T) {
	d := newDialer(time.Second, 1, nil, network.NewHosts(network.System{}, nil))
	raw, err := d.dial("tcp", silent(t), time.Second)
	if err != nil {
		t.Fatal(err)
	}
	if err := d.now.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if err := d.now.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if n, err := raw.Write([]byte("four")); n != 4 || err != nil {
		t.Errorf("%d, %v", n, err)
	}
	if _, err := raw.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("the connection lives: %v", err)
	}
}

// lines keeps the messages that were logged.
type lines struct {
	slog.Handler
	mu   sync.Mutex
	said []string
}

func (l *lines) Enabled(context.Context, slog.Level) bool { return true }

func (l *lines) Handle(_ context.Context, r slog.Record) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	text, _, _ := strings.Cut(r.Message, ";")
	l.said = append(l.said, text)
	return nil
}

// TestSaidOnce: each change of the session's state has one line.
func TestSaidOnce(t *testing.T) {
	said := &lines{}
	tree := &Tree{logger: slog.New(said), done: make(chan struct{}), expired: make(chan struct{}), up: make(chan struct{}), renewed: make(chan struct{})}
	events := make(chan zk.Event, 64)
	for _, state := range []zk.State{
		zk.StateConnecting, zk.StateDisconnected, zk.StateConnecting, zk.StateDisconnected, zk.StateConnected, zk.StateHasSession, // the start
		zk.StateDisconnected, zk.StateConnecting, zk.StateDisconnected, zk.StateConnecting, zk.StateConnected, zk.StateHasSession, // back
		zk.StateDisconnected, zk.StateConnecting, zk.StateConnected, zk.StateExpired, zk.StateDisconnected, zk.StateConnected, zk.StateHasSession, // expired
	} {
		events <- zk.Event{Type: zk.EventSession, State: state}
	}
	close(events)
	tree.report(events)
	const lost, back, ended = "the connection to ZooKeeper is lost", "ZooKeeper answers again", "the session with ZooKeeper has ended, beginning another"
	if want := []string{lost, back, lost, ended, back}; !slices.Equal(said.said, want) {
		t.Errorf("said %q, want %q", said.said, want)
	}
}

// TestReconnectionIsLookedAtTwice: at once, and when the library has set its watches again.
func TestReconnectionIsLookedAtTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tree := &Tree{logger: slog.New(slog.DiscardHandler), done: make(chan struct{}), renewed: make(chan struct{})}
		events := make(chan meta.Event, 1)
		set := watches{node: make(chan zk.Event), children: make(chan zk.Event)}
		ended, renewed := make(chan struct{}), tree.Reconnected()
		go func() {
			defer close(ended)
			tree.watch(t.Context(), "/a", set, renewed, events)
		}()
		for range 2 {
			began := time.Now()
			tree.mu.Lock()
			close(tree.renewed)
			tree.renewed = make(chan struct{})
			tree.mu.Unlock()
			for _, want := range []time.Duration{0, settled} {
				if <-events; time.Since(began) != want {
					t.Errorf("an event after %v, want %v", time.Since(began), want)
				}
			}
		}
		select {
		case <-events:
			t.Error("an event without a reconnection")
		case <-time.After(time.Hour):
		}
		close(tree.done)
		<-ended
	})
}

// TestACL: what Apache Kafka 3.9.1's ZkData.defaultAcls answers.
func TestACL(t *testing.T) {
	const open, secret, kept = "world 31", "auth 31", "auth 31 world 1"
	o := Options{SetACL: true}
	for path, want := range map[string]string{
		"/": kept, "/consumers": open, "/consumers/g": kept, "/brokers": kept, "/config/topics": kept, "/kafka-acl": kept, "/config/users": secret,
		"/config/users/x": secret, "/config/usersx": secret, "/config/brokers": secret, "/config/brokers/1": secret, "/delegation_token": kept,
		"/delegation_token/tokens": secret, "/delegation_token/tokens/a": secret, "/delegation_token/token_changes": kept,
	} {
		var got []string
		for _, a := range o.acl(path) {
			got = append(got, fmt.Sprint(a.Scheme, " ", a.Perms))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %q, want %q", path, got, want)
		}
	}
}
