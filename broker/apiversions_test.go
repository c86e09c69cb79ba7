package broker

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/kafkatest"
)

func TestTelemetryIsAdvertisedOnlyWhenUsed(t *testing.T) {
	check := func(b *testBroker, when string, want bool) {
		t.Helper()
		for _, key := range []kmsg.Key{kmsg.GetTelemetrySubscriptions, kmsg.PushTelemetry} {
			if _, got := rangesOf(t, b.Addr())[key.Int16()]; got != want {
				t.Errorf("%s: %s is advertised: %v", when, key.Name(), got)
			}
		}
	}
	check(startBroker(t, t.TempDir(), "gregor.metrics.listener", "127.0.0.1:0"), "with the metrics listener", true)
	b := startBroker(t, t.TempDir())
	c := b.dial()
	check(b, "by default", false)
	c.IncrementalAlter(resourceClientMetrics, "all", false, kafkatest.Set("metrics", "*"))
	check(b, "with a subscription", true)
	c.IncrementalAlter(resourceClientMetrics, "all", false, kafkatest.Delete("metrics"))
	check(b, "after its deletion", false)
	if got := subscriptionOf(c, [16]byte{}); got.ErrorCode != 0 {
		t.Errorf("a client that connected earlier gets error %d", got.ErrorCode)
	}
}
