package zk

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"gregor/internal/meta"
	"gregor/internal/meta/treetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// serverEnv names a running ZooKeeper, host:port, for the tests that need one; compat/kafka/zookeeper starts one and runs them.
const serverEnv = "GREGOR_TEST_ZOOKEEPER"

func server(t *testing.T) string {
	t.Helper()
	addr := os.Getenv(serverEnv)
	if addr == "" {
		t.Skipf("%s names no ZooKeeper; compat/kafka/zookeeper starts one and runs this test", serverEnv)
	}
	return addr
}

func open(t *testing.T, connect string) *Tree {
	t.Helper()
	tree, err := Open(t.Context(), Options{Connect: connect, SessionTimeout: 6 * time.Second, ConnectTimeout: 20 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := tree.Close(); err != nil {
			t.Error(err)
		}
	})
	return tree
}

// TestContract runs what every Tree passes, each below a chroot of its own that does not exist before.
func TestContract(t *testing.T) {
	addr := server(t)
	treetest.Run(t, func(t *testing.T) meta.Tree { return open(t, below(t, addr)) })
}

// TestReconnectionIsAnEvent: whoever watches looks again after each, since the library may have lost what happened before it.
func TestReconnectionIsAnEvent(t *testing.T) {
	tree := open(t, below(t, server(t)))
	events, err := tree.Watch(t.Context(), "/nothing/changes")
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		tree.dialer.mu.Lock()
		_ = tree.dialer.now.Close()
		tree.dialer.mu.Unlock()
		select {
		case e := <-events:
			if e.Path != "/nothing/changes" {
				t.Errorf("event of %s", e.Path)
			}
		case <-time.After(time.Minute):
			t.Fatal("no event")
		}
	}
}

// TestLongChroot: ZooKeeper has the chroot in the path of each op, and a step that is too large with it is refused before it is sent.
func TestLongChroot(t *testing.T) {
	tree := open(t, below(t, server(t))+strings.Repeat("c", 1200))
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	var ops []meta.Op
	for n := range 1000 {
		ops = append(ops, meta.CreateOp(fmt.Sprintf("/n%03d", n), nil, meta.Persistent))
	}
	if err := tree.Multi(ctx, ops...); !errors.Is(err, meta.ErrTooLarge) {
		t.Errorf("1,000 nodes below a chroot of 1,200 bytes: %v", err)
	}
	if err := tree.Multi(ctx, ops[:500]...); err != nil {
		t.Errorf("500 of them: %v", err)
	}
}

func TestParseConnect(t *testing.T) {
	for text, want := range map[string]string{
		"a:1": "[a:1] ", "a:1, b:2": "[a:1 b:2] ", "a:1,b:2/x/y": "[a:1 b:2] /x/y", "a:1/": "[a:1] ", "[::1]:2181/k": "[[::1]:2181] /k", "[::1]/k": "[[::1]:2181] /k", "a:1/x,y": "[a:1] /x,y",
		"a:1,b:2,": "[a:1 b:2] ", " a:1 , b:2, /k ": "[a:1 b:2] /k",
	} {
		at, err := parseConnect(text)
		if got := fmt.Sprint(at.servers, " ", at.chroot); err != nil || got != want {
			t.Errorf("%q: %q, %v, want %q", text, got, err, want)
		}
	}
	for _, text := range []string{"", "/x", " , ", "a:1//x/b//c", "a:1k", "a:", "a:0", "a:65536/k", "a:1,b:http", "[::1]:x", "a:1/k,b:1/k", "a:1/k,b:1"} {
		if at, err := parseConnect(text); err == nil {
			t.Errorf("%q is taken as %+v", text, at)
		}
	}
}

// TestNobodyThere: the error names the servers, the keys and the reason, and comes in time. A name that is not known may be soon; two dots need no server to be none.
func TestNobodyThere(t *testing.T) {
	for server, reason := range map[string]string{"127.0.0.1:1": "connection refused", "no..where:2181": "lookup no..where"} {
		began, wait := time.Now(), 300*time.Millisecond
		_, err := Open(t.Context(), Options{Connect: server + "/x", SessionTimeout: time.Second, ConnectTimeout: wait})
		if err == nil {
			t.Fatalf("there is a ZooKeeper at %s", server)
		}
		for _, part := range []string{server, "zookeeper.connection.timeout.ms", reason} {
			if !strings.Contains(err.Error(), part) {
				t.Errorf("%q is not in the error: %v", part, err)
			}
		}
		if time.Since(began) < wait {
			t.Errorf("%s is given up after %v", server, time.Since(began))
		}
	}
}

func TestOptions(t *testing.T) {
	for _, o := range []Options{
		{Connect: "a:1"}, {Connect: "a:1", SessionTimeout: 1, ConnectTimeout: 1, SetACL: true}, {SessionTimeout: 1, ConnectTimeout: 1},
	} {
		if tree, err := Open(t.Context(), o); err == nil {
			t.Errorf("%+v: no error, %v", o, tree.Close())
		}
	}
}
