package broker_test

import (
	"cmp"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/server/twophase"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

// TestEveryAdvertisedVersion sends each key at each version that ApiVersions lists, with a body of defaults: there is an answer, and it parses
// to the last byte.
func TestEveryAdvertisedVersion(t *testing.T) {
	everyAdvertisedVersion(t, brokertest.Start(t, t.TempDir()))
}

// TestEveryAdvertisedVersionTwoPhase: there is one more with two-phase commit.
func TestEveryAdvertisedVersionTwoPhase(t *testing.T) {
	everyAdvertisedVersion(t, brokertest.Start(t, t.TempDir(), "transaction.two.phase.commit.enable", "true"))
}

// TestEveryAdvertisedVersionShared: there are more in a cluster.
func TestEveryAdvertisedVersionShared(t *testing.T) {
	everyAdvertisedVersion(t, brokertest.StartControlled(t, broker.Config{}, t.TempDir()))
}

// bodyFor is an empty request of any key and version that is served.
func bodyFor(key, version int16) kmsg.Request {
	return cmp.Or(peers.NewBody(key, version), twophase.NewBody(key, version), kmsg.RequestForKey(key))
}

func everyAdvertisedVersion(t *testing.T, b *brokertest.Broker) {
	t.Helper()
	// The telemetry APIs are listed only once there is a subscription.
	b.Dial().MustAlter(kafkatest.ClientMetricsResource, "all", kafkatest.Set("metrics", "*"))
	listed := kafkatest.Do[*kmsg.ApiVersionsResponse](b.Dial(), 0, kmsg.NewPtrApiVersionsRequest())
	if len(listed.ApiKeys) != len(brokertest.Part[*api.Router](b).Routes()) {
		t.Fatalf("%d keys are listed, %d are served", len(listed.ApiKeys), len(brokertest.Part[*api.Router](b).Routes()))
	}
	for _, key := range listed.ApiKeys {
		c := b.Dial()
		for version := key.MinVersion; version <= key.MaxVersion; version++ {
			r := bodyFor(key.ApiKey, version)
			if r.MaxVersion() < version {
				t.Fatalf("key %d v%d is listed, kmsg has it up to v%d", key.ApiKey, version, r.MaxVersion())
			}
			if d, ok := r.(interface{ Default() }); ok {
				d.Default()
			}
			switch r := r.(type) {
			case *kmsg.ProduceRequest:
				r.Acks = -1 // acks 0 has no answer
			case *kmsg.FetchRequest:
				r.SessionEpoch = -1
			case *kmsg.ApiVersionsRequest:
				r.ClientSoftwareName, r.ClientSoftwareVersion = "test", "1"
			}
			kafkatest.Do[kmsg.Response](c, version, r)
		}
	}
}

// TestFailedStartThenShutdown: whoever shuts down what did not start gets no panic, and the directory is free.
func TestFailedStartThenShutdown(t *testing.T) {
	other := brokertest.Start(t, t.TempDir())
	dir := t.TempDir()
	b := brokertest.New(t, broker.Config{}, dir, "listeners", "PLAINTEXT://"+other.Addr())
	if err := b.Start(t.Context()); err == nil {
		t.Fatal("a broker started on a port that is taken")
	}
	b.Stop()
	brokertest.Start(t, dir)
}
