package broker

import (
	"context"
	"log/slog"
	"net"
	"testing"
	"time"

	"go.uber.org/goleak"

	"gregor/broker/internal/kafkatest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testBroker is a broker on a directory of its own, with what a test needs to talk to it.
type testBroker struct {
	*Broker
	t *testing.T
}

// startBroker starts a broker in dir with further settings and stops it at the end of the test.
func startBroker(t *testing.T, dir string, settings ...string) *testBroker {
	t.Helper()
	b := newBroker(t, Config{}, dir, settings...)
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.stopClean)
	return b
}

// newBroker makes one without starting it. Settings are keys and values in turn.
func newBroker(t *testing.T, c Config, dir string, settings ...string) *testBroker {
	t.Helper()
	c.Settings = map[string]string{"log.dirs": dir, "listeners": "PLAINTEXT://127.0.0.1:0"}
	for i := 0; i < len(settings); i += 2 {
		c.Settings[settings[i]] = settings[i+1]
	}
	if testing.Verbose() && c.Logger == nil {
		c.Logger = slog.New(slog.NewTextHandler(t.Output(), nil))
	}
	b, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	return &testBroker{b, t}
}

func (b *testBroker) stopClean() {
	ctx, cancel := context.WithTimeout(context.Background(), kafkatest.Timeout)
	defer cancel()
	if err := b.Shutdown(ctx); err != nil {
		b.t.Errorf("shutdown: %v", err)
	}
}

// abandon ends the broker as a kill would: nothing is written that was not.
func (b *testBroker) abandon() {
	b.t.Helper()
	if err := b.kill(); err != nil {
		b.t.Error(err)
	}
}

func (b *testBroker) dial() *kafkatest.Client {
	b.t.Helper()
	conn, err := net.Dial("tcp", b.Addr())
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(kafkatest.Timeout))
	return &kafkatest.Client{T: b.t, Conn: conn, ID: "test"}
}
