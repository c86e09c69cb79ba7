package link

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/goleak"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/security/audit"
	"gregor/broker/internal/security/protection"
	"gregor/broker/internal/server/dynconfig"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/limits/quota"
	"gregor/internal/meta"
	"gregor/log/vfs"
	"gregor/wire"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testNode has the parts of a broker that a Gate and a Network need. Its Hello handler returns the body that it gets.
type testNode struct {
	*Gate
	t       *testing.T
	mux     rpc.Mux
	server  *wire.Server
	network *Network
	address string
	log     kafkatest.LogBuffer
}

// listen starts a node up to Gate.Listen. The settings are key=value.
func listen(t *testing.T, local meta.Tree, pairs ...string) *testNode {
	t.Helper()
	n, err := tryListen(t, local, pairs...)
	must(t, err)
	return n
}

func tryListen(t *testing.T, local meta.Tree, pairs ...string) (*testNode, error) {
	t.Helper()
	values := map[string]string{"gregor.cluster": "a,b,c", "listeners": "PLAINTEXT://127.0.0.1:1",
		"connection.failed.authentication.delay.ms": "0"}
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		values[key] = value
	}
	conf, _, err := config.NewServer(config.Layer{Values: values})
	must(t, err)
	n := &testNode{t: t}
	n.mux.Handle(rpc.Hello, func(_ context.Context, m rpc.Message) ([]byte, error) { return m.Body, nil })
	c := GateConfig{Mux: &n.mux, Quotas: quota.New(1, time.Second), Now: time.Now}
	c.Logger = slog.New(slog.NewTextHandler(&n.log, nil))
	c.Audit, c.Router = audit.New(c.Logger, time.Now), api.NewRouter(c.Quotas)
	c.Listeners = listeners.New(listeners.Config{
		Initial: conf, Settings: func() *config.Server { return c.Settings.Current() }, Cluster: new(cluster.Cache),
		Audit: c.Audit, Jobs: jobs.NewSupervisor(c.Logger), Logger: c.Logger, Now: time.Now,
	})
	c.Settings = dynconfig.New(conf, c.Listeners, protection.NewGuard(vfs.OS(), c.Logger), jobs.NewSupervisor(c.Logger), c.Logger)
	n.Gate = NewGate(c)
	n.server, err = wire.New(n.Wrap(wire.Config{MaxFrame: conf.SocketRequestMaxBytes, Listen: anyPort}))
	must(t, err)
	n.network = NewNetwork(func(context.Context, string) peers.Dialer { return c.Listeners.Dialer("test") })
	t.Cleanup(n.stop)
	addr, err := n.Listen(t.Context(), n.server, local, 1)
	if err != nil {
		return nil, err
	}
	n.address = addr.String()
	return n, nil
}

// anyPort ignores the configured port, which must not be 0 in a cluster.
func anyPort(address string) (net.Listener, error) {
	host, _, _ := net.SplitHostPort(address)
	return net.Listen("tcp", net.JoinHostPort(host, "0"))
}

// open does the rest of the start.
func (n *testNode) open() {
	n.config.Router.Add(api.Route{Key: kmsg.ApiVersions, MaxVersion: 3, Handle: api.Respond(noVersions)})
	must(n.t, n.config.Listeners.Open(n.t.Context(), n.server, nil, true))
	n.server.Serve()
}

func noVersions(context.Context, api.Request, *kmsg.ApiVersionsRequest) kmsg.Response {
	return kmsg.NewPtrApiVersionsResponse()
}

func (n *testNode) stop() {
	n.network.Close()
	n.config.Listeners.Close()
	must(n.t, n.server.Shutdown(context.Background()))
}

func (n *testNode) hello(address string) error {
	body, err := n.network.Call(n.t.Context(), address, rpc.Message{Body: []byte("hello")})
	if err == nil && string(body) != "hello" {
		n.t.Errorf("got the body %q", body)
	}
	return err
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantNotSent checks that err is a failure to connect, of some kind and with some text.
func wantNotSent(t *testing.T, err, kind error, text string) {
	t.Helper()
	if !errors.Is(err, rpc.ErrNotSent) || !errors.Is(err, kind) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %q with %q", err, kind, text)
	}
}
