package kafkatest

import (
	"context"
	"net"
	"net/http"
	"testing"

	"gregor/broker/internal/core/network"
	"gregor/internal/testkit/waittest"
)

// Timeout is how long a test waits for a response.
const Timeout = waittest.Timeout

type networkKey struct{}

type testWithContext struct {
	testing.TB
	ctx context.Context
}

func (t testWithContext) Context() context.Context { return t.ctx }

// WithNetwork returns a test whose brokers and clients use n.
func WithNetwork(t testing.TB, n network.Network) testing.TB {
	return testWithContext{t, context.WithValue(t.Context(), networkKey{}, n)}
}

// Network returns the network of a test, which is the operating system's unless t comes from WithNetwork.
func Network(t testing.TB) network.Network {
	if n, ok := t.Context().Value(networkKey{}).(network.Network); ok {
		return n
	}
	return network.System{}
}

// Listen binds a free port of the test's network until the test ends.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := Network(t).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// Connect opens a connection on the test's network. It also works during the test's cleanup.
func Connect(t testing.TB, addr string) (net.Conn, error) {
	return Network(t).DialContext(context.Background(), "tcp", addr)
}

// HTTPClient returns a client on the test's network that leaves no connection open.
func HTTPClient(t testing.TB) *http.Client {
	transport := &http.Transport{DialContext: Network(t).DialContext, DisableKeepAlives: true}
	return &http.Client{Transport: transport, Timeout: Timeout}
}
