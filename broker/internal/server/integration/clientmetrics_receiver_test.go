package integration_test

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/server/clientmetrics"
	"gregor/broker/internal/server/clientmetrics/telemetry"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// compress compresses as Kafka's clients do.
func compress(t testing.TB, codec batch.Codec, data []byte) []byte {
	t.Helper()
	var out bytes.Buffer
	var w io.WriteCloser
	switch codec {
	case batch.None:
		return data
	case batch.Snappy:
		return s2.EncodeSnappy(nil, data)
	case batch.Gzip:
		w = gzip.NewWriter(&out)
	case batch.LZ4:
		w = lz4.NewWriter(&out)
	case batch.Zstd:
		z, err := zstd.NewWriter(&out)
		if err != nil {
			t.Fatal(err)
		}
		w = z
	}
	if _, err := w.Write(data); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// subscriptionOf asks what to push. A new client has the zero id.
func subscriptionOf(c *kafkatest.Client, id [16]byte) *kmsg.GetTelemetrySubscriptionsResponse {
	c.T.Helper()
	r := kmsg.NewPtrGetTelemetrySubscriptionsRequest()
	r.ClientInstanceID = id
	return kafkatest.Do[*kmsg.GetTelemetrySubscriptionsResponse](c, 0, r)
}

func pushMetrics(
	c *kafkatest.Client, s *kmsg.GetTelemetrySubscriptionsResponse, codec int8, data []byte, terminating bool,
) int16 {
	c.T.Helper()
	r := kmsg.NewPtrPushTelemetryRequest()
	r.ClientInstanceID, r.SubscriptionID, r.CompressionType, r.Metrics, r.Terminating = s.ClientInstanceID,
		s.SubscriptionID, codec, data, terminating
	return kafkatest.Do[*kmsg.PushTelemetryResponse](c, 0, r).ErrorCode
}

func TestTelemetrySubscriptions(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "telemetry.max.bytes", "5000")
	c := b.Dial()
	s := subscriptionOf(c, [16]byte{})
	if s.ErrorCode != 0 || s.ClientInstanceID == [16]byte{} || s.PushIntervalMillis != 300_000 ||
		len(s.RequestedMetrics) != 0 || s.TelemetryMaxBytes != 5000 || s.DeltaTemporality ||
		!slices.Equal(s.AcceptedCompressionTypes, []int8{4, 3, 1, 2}) {
		t.Errorf("without subscriptions: %+v", s)
	}
	if again := subscriptionOf(c, s.ClientInstanceID); again.ErrorCode != kerr.ThrottlingQuotaExceeded.Code {
		t.Errorf("asked again at once: %+v", again)
	}
	for name, keys := range map[string][3]string{"one": {"b.,a.", "60000", "client_id=te.t"},
		"two": {"a.", "1000", "client_source_address=127.0.0.1"}, "other": {"*", "100", "client_id=tes"}} {
		c.MustAlter(kafkatest.ClientMetricsResource, name, kafkatest.Set("metrics", keys[0]),
			kafkatest.Set("interval.ms", keys[1]), kafkatest.Set("match", keys[2]))
	}
	next := subscriptionOf(c, s.ClientInstanceID) // not too early: there are other terms
	if next.ErrorCode != 0 || next.ClientInstanceID != s.ClientInstanceID || next.SubscriptionID == s.SubscriptionID ||
		next.PushIntervalMillis != 1000 ||
		!slices.Equal(next.RequestedMetrics, []string{"a.", "b."}) {
		t.Errorf("of two that match: %+v", next)
	}
	if got := pushMetrics(c, s, 0, kafkatest.GaugeData("a.x", 1), false); got != kerr.UnknownSubscriptionID.Code {
		t.Errorf("by the old terms: error %d", got)
	}
	c.IncrementalAlter(kafkatest.ClientMetricsResource, "one", false, kafkatest.Set("metrics", "*"))
	if all := subscriptionOf(c, s.ClientInstanceID); !slices.Equal(all.RequestedMetrics, []string{""}) {
		t.Errorf("of all: %+v", all)
	}
}

// Pushes with each codec appear in the broker's metrics, and invalid ones get their error codes.
func TestPushTelemetry(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "gregor.metrics.listener", "127.0.0.1:0", "telemetry.max.bytes", "50000")
	c := b.Dial()
	c.ID = "a \"quoted\\\n client"
	for codec := batch.None; codec <= batch.Zstd; codec++ {
		got := pushMetrics(c, subscriptionOf(c, [16]byte{}), int8(codec),
			compress(t, codec, kafkatest.GaugeData("org.apache.kafka.x", float64(codec))), false)
		if got != 0 {
			t.Errorf("codec %d: error %d", codec, got)
		}
	}
	text := b.Scrape()
	for _, v := range []string{"0", "1", "2", "3", "4"} {
		found := false
		for line := range strings.Lines(text) {
			found = found ||
				strings.HasPrefix(line, `gregor_client_x{client_id="a \"quoted\\\n client",client_instance_id="`) &&
					strings.HasSuffix(line, "\"} "+v+"\n")
		}
		if !found {
			t.Errorf("value %s is not shown in\n%s", v, text)
		}
	}
	bomb := compress(t, batch.Gzip, make([]byte, 16<<20+1))
	for name, p := range map[string]struct {
		codec int8
		data  []byte
		want  *kerr.Error
	}{
		"codec 5":     {5, kafkatest.GaugeData("x", 1), kerr.UnsupportedCompressionType},
		"codec -1":    {-1, kafkatest.GaugeData("x", 1), kerr.UnsupportedCompressionType},
		"too large":   {0, make([]byte, 50_001), kerr.TelemetryTooLarge},
		"no gzip":     {1, kafkatest.GaugeData("x", 1), kerr.InvalidRecord},
		"no metrics":  {0, []byte{0xff}, kerr.InvalidRecord},
		"cut gzip":    {1, compress(t, batch.Gzip, kafkatest.GaugeData("x", 1))[:20], kerr.InvalidRecord},
		"zstd header": {4, []byte{0x28, 0xb5, 0x2f, 0xfd}, kerr.InvalidRecord},
	} {
		if got := pushMetrics(c, subscriptionOf(c, [16]byte{}), p.codec, p.data, false); got != p.want.Code {
			t.Errorf("%s: error %d, want %v", name, got, p.want)
		}
	}
	if got := pushMetrics(c, subscriptionOf(c, [16]byte{}), 1, bomb, false); got != kerr.TelemetryTooLarge.Code {
		t.Errorf("a bomb of %d bytes: error %d", len(bomb), got)
	}
	s := subscriptionOf(c, [16]byte{})
	for i, want := range []int16{0, kerr.ThrottlingQuotaExceeded.Code} {
		if got := pushMetrics(c, s, 0, kafkatest.GaugeData("x", 1), false); got != want {
			t.Errorf("push %d: error %d, want %d", i, got, want)
		}
	}
	if got := pushMetrics(c, s, 0, nil, true); got != 0 {
		t.Errorf("the last: error %d", got)
	}
	if got := pushMetrics(c, s, 0, nil, false); got != kerr.InvalidRequest.Code {
		t.Errorf("after the last: error %d", got)
	}
	got := pushMetrics(c, &kmsg.GetTelemetrySubscriptionsResponse{}, 0, nil, false)
	if got != kerr.InvalidRequest.Code {
		t.Errorf("without an id: error %d", got)
	}
}

func TestKgoTelemetry(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.AutoCreate("told")
	c.MustAlter(kafkatest.ClientMetricsResource, "all", kafkatest.Set("metrics", "*"),
		kafkatest.Set("interval.ms", "100"), kafkatest.Set("match", "client_id=teller"))
	cl := brokertest.NewClient(t, kgo.SeedBrokers(b.Addr()), kgo.ClientID("teller"), kgo.DefaultProduceTopic("told"))
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	waittest.For(t, func() bool {
		if err := cl.ProduceSync(ctx, kgo.StringRecord("x")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		found := false
		clients := brokertest.Part[*clientmetrics.Receiver](b).Clients
		clients.Each(time.Now(), func(_ telemetry.ID, who telemetry.Client, samples []telemetry.Sample) {
			found = found || who.ClientID == "teller" &&
				slices.ContainsFunc(samples,
					func(s telemetry.Sample) bool { return strings.HasPrefix(s.Name, "producer_") })
		})
		return found
	})
}

func TestTelemetryIsAdvertisedOnlyWhenUsed(t *testing.T) {
	check := func(b *brokertest.Broker, when string, want bool) {
		t.Helper()
		listed := kafkatest.Do[*kmsg.ApiVersionsResponse](b.Dial(), 0, kmsg.NewPtrApiVersionsRequest()).ApiKeys
		for _, key := range []kmsg.Key{kmsg.GetTelemetrySubscriptions, kmsg.PushTelemetry} {
			isKey := func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == key.Int16() }
			if got := slices.ContainsFunc(listed, isKey); got != want {
				t.Errorf("%s: %s is advertised: %v", when, key.Name(), got)
			}
		}
	}
	check(brokertest.Start(t, t.TempDir(), "gregor.metrics.listener", "127.0.0.1:0"), "with the metrics listener", false)
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	check(b, "by default", false)
	c.IncrementalAlter(kafkatest.ClientMetricsResource, "all", false, kafkatest.Set("metrics", "*"))
	check(b, "with a subscription", true)
	c.IncrementalAlter(kafkatest.ClientMetricsResource, "all", false, kafkatest.Delete("metrics"))
	check(b, "after its deletion", false)
	if got := subscriptionOf(c, [16]byte{}); got.ErrorCode != 0 {
		t.Errorf("a client that connected earlier gets error %d", got.ErrorCode)
	}
}
