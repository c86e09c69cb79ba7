package brokertest

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/simnet"
	"gregor/broker/internal/testkit/virtualtime"
	"gregor/internal/testkit/seedtest"
)

// Run runs a test on virtual time and a simulated network, whose delays TEST_SEED chooses. In a build without virtual
// time it uses the real clock and sockets, and then runs in parallel with other tests because it mostly waits. A test
// therefore calls it only once, and not after t.Parallel; the cases of a table use Subtest.
//
// The test must reach the network through kafkatest or NewClient. A goroutine that waits for a real socket, or that
// never blocks, stops virtual time.
func Run(t *testing.T, test func(testing.TB)) {
	if virtualtime.Available {
		requireFitForParallel(t)
	} else {
		t.Parallel()
	}
	run(t, test)
}

// requireFitForParallel fails a test on virtual time if t.Parallel would be called twice on the real clock. Setenv marks
// the test until it ends, and panics if the test is parallel or becomes so.
func requireFitForParallel(t *testing.T) {
	const variable = "BROKERTEST_RUN"
	if os.Getenv(variable) == t.Name() {
		t.Fatal("the test calls brokertest.Run twice, which panics on the real clock. Use brokertest.Subtest for each case")
	}
	t.Setenv(variable, t.Name())
}

// Subtest is like Run for a subtest, and returns when that has ended.
func Subtest(t *testing.T, name string, test func(testing.TB)) {
	t.Run(name, func(t *testing.T) { run(t, test) })
}

func run(t *testing.T, test func(testing.TB)) {
	if !virtualtime.Available {
		test(t)
		return
	}
	now := time.Now()
	virtualtime.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now)) // a bubble begins in the year 2000, but its files get the real time
		// The clock stops with the test, when goroutines of closed clients may still be waiting for a timer.
		t.Cleanup(func() { time.Sleep(time.Second) })
		test(kafkatest.WithNetwork(t, simnet.Loopback(seedtest.One(t))))
	})
}

// Settle lets the brokers finish what they can do without time passing, so that a fault that follows always hits the
// same state. On the real clock it does nothing.
func Settle(t testing.TB) {
	if _, simulated := kafkatest.Network(t).(*simnet.Host); simulated {
		synctest.Wait()
	}
}

// NewClient returns a franz-go client on the test's network, which is closed when the test ends.
func NewClient(t testing.TB, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.Dialer(kafkatest.Network(t).DialContext)}, options...)...)
	Must(t, err)
	t.Cleanup(client.Close)
	return client
}
