package broker

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/kafkatest"
	"gregor/broker/meta"
	"gregor/broker/quota"
)

// storeConfig writes a configuration node as another broker would. No notification reaches this broker.
func (b *testBroker) storeConfig(path string, keys map[string]string) {
	b.t.Helper()
	for i := 1; i <= len(path); i++ {
		if (i == len(path) || path[i] == '/') && !b.exists(path[:i]) {
			b.change(meta.CreateOp(path[:i], nil, meta.Persistent))
		}
	}
	b.change(meta.SetOp(path, meta.EncodeConfig(keys), meta.AnyVersion))
}

func (b *testBroker) storedConfig(path string) map[string]string {
	b.t.Helper()
	keys, err := b.control.EntityConfig(b.t.Context(), path)
	if err != nil {
		b.t.Fatal(err)
	}
	return keys
}

// racingTree calls rival just before the first write to path.
type racingTree struct {
	meta.Tree
	path  string
	rival func()
	raced atomic.Bool
}

func (r *racingTree) Multi(ctx context.Context, ops ...meta.Op) error {
	if slices.ContainsFunc(ops, func(op meta.Op) bool { return op.Path() == r.path }) && !r.raced.Swap(true) {
		r.rival()
	}
	return r.Tree.Multi(ctx, ops...)
}

// raceFor makes the broker the controller of a shared tree in which rival overtakes its next write to path.
func (b *testBroker) raceFor(path string, rival func()) {
	b.t.Helper()
	b.admin.Lock()
	defer b.admin.Unlock()
	b.control = b.controlOn(&racingTree{Tree: b.tree, path: path, rival: rival})
	if _, err := b.control.Elect(b.t.Context()); err != nil {
		b.t.Fatal(err)
	}
}

func upsertScram(c *kafkatest.Client) {
	r := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	r.Upsertions = append(r.Upsertions, scramUpsertion("u", 1, scramLeast))
	wantCode(c.T, "credential", kafkatest.Do[*kmsg.AlterUserSCRAMCredentialsResponse](c, 0, r).Results[0].ErrorCode, nil)
}

func TestUpdateOfAnotherBrokerIsKept(t *testing.T) {
	type keys = map[string]string
	alter := func(kind kmsg.ConfigResourceType, name string, op kmsg.IncrementalAlterConfigsRequestResourceConfig) func(*kafkatest.Client) {
		return func(c *kafkatest.Client) {
			if got := c.IncrementalAlter(kind, name, false, op); got != kafkatest.Altered {
				c.T.Error(got)
			}
		}
	}
	downgrade := func(c *kafkatest.Client) {
		r := kmsg.NewPtrUpdateFeaturesRequest()
		r.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{
			{Feature: txnFeature, MaxVersionLevel: 1, UpgradeType: featureSafeDowngrade},
		}
		wantCode(c.T, "downgrade", kafkatest.Do[*kmsg.UpdateFeaturesResponse](c, 1, r).ErrorCode, nil)
	}
	sha256, _ := scramMechanismOf(1)
	for _, tc := range []struct {
		name, path   string
		request      func(*kafkatest.Client)
		theirs, ours keys
	}{
		{"topic", "/config/topics/a", alter(kafkatest.TopicResource, "a", kafkatest.Set("segment.ms", "60000")),
			keys{"retention.ms": "-1"}, keys{"segment.ms": "60000"}},
		{"topic list", "/config/topics/a", alter(kafkatest.TopicResource, "a", kafkatest.Append("cleanup.policy", "delete")),
			keys{"cleanup.policy": "compact"}, keys{"cleanup.policy": "compact,delete"}},
		{"group", "/config/groups/g", alter(resourceGroup, "g", kafkatest.Set("consumer.session.timeout.ms", "50000")),
			keys{"consumer.heartbeat.interval.ms": "6000"}, keys{"consumer.session.timeout.ms": "50000"}},
		{"client metrics", "/config/client-metrics/m", alter(resourceClientMetrics, "m", kafkatest.Set("interval.ms", "1000")),
			keys{"metrics": "org."}, keys{"interval.ms": "1000"}},
		{"broker", "/config/brokers/0", alter(kafkatest.BrokerResource, "0", kafkatest.Set("log.roll.ms", "60000")),
			keys{"log.retention.ms": "-1"}, keys{"log.roll.ms": "60000"}},
		{"cluster list", "/config/brokers/<default>", alter(kafkatest.BrokerResource, "", kafkatest.Append("log.cleanup.policy", "delete")),
			keys{"log.cleanup.policy": "compact"}, keys{"log.cleanup.policy": "compact,delete"}},
		{"quota", "/config/clients/c", func(c *kafkatest.Client) { setQuota(c, "c", quota.Produce, 5) },
			keys{"consumer_byte_rate": "7"}, keys{"producer_byte_rate": "5"}},
		{"SCRAM", "/config/users/u", upsertScram,
			keys{"consumer_byte_rate": "7"}, keys{sha256.name: sha256.text(new(scramUpsertion("u", 1, scramLeast)))}},
		{"features", featureTree, downgrade, keys{txnFeature: "2", epochKey: "4"}, keys{txnFeature: "1", epochKey: "5"}},
	} {
		for _, when := range []string{"before", "during"} {
			t.Run(tc.name+" "+when+" the request", func(t *testing.T) {
				b := startShared(t, Config{}, t.TempDir())
				b.dial().CreateTopic("a", 1)
				if rival := func() { b.storeConfig(tc.path, tc.theirs) }; when == "before" {
					rival()
				} else {
					b.raceFor(tc.path, rival)
				}
				tc.request(b.dial())
				want := maps.Clone(tc.theirs)
				maps.Copy(want, tc.ours)
				if got := b.storedConfig(tc.path); !maps.Equal(got, want) {
					t.Errorf("stored %v, want %v", got, want)
				}
			})
		}
	}
}

func TestUpdateOfTopicDeletedMeanwhile(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	b.dial().CreateTopic("a", 1)
	path, other := meta.TopicConfigPath("a"), b.controlOn(b.tree)
	b.raceFor(path, func() {
		b.mark("a")
		if _, err := other.Elect(t.Context()); err != nil {
			t.Error(err)
		}
		if err := other.CompleteDelete(t.Context(), "a"); err != nil {
			t.Error(err)
		}
	})
	const want = "3 This server does not host this topic-partition."
	if got := b.dial().IncrementalAlter(kafkatest.TopicResource, "a", false, kafkatest.Set("retention.ms", "1")); got != want || b.exists(path) {
		t.Errorf("response %q, want %q; configuration left behind: %v", got, want, b.exists(path))
	}
}

func TestCorrectingInvalidTopicKeyKeepsTheOthers(t *testing.T) {
	dir, path := t.TempDir(), meta.TopicConfigPath("a")
	b := startBroker(t, dir)
	b.dial().CreateTopic("a", 1)
	want := map[string]string{"cleanup.policy": "compact", "retention.ms": "forever"}
	b.storeConfig(path, want)
	b.stopClean()
	b = startBroker(t, dir)
	c := b.dial()
	for key, value := range want { // clients of AlterConfigs write back what they are shown
		if got := c.Config(kafkatest.TopicResource, "a", key); !strings.HasPrefix(got, value+" ") {
			t.Errorf("%s is described as %q, want %s", key, got, value)
		}
	}
	if got := c.IncrementalAlter(kafkatest.TopicResource, "a", false, kafkatest.Set("segment.ms", "60000")); got == kafkatest.Altered {
		t.Error("a change that leaves retention.ms invalid is accepted")
	}
	if got := c.IncrementalAlter(kafkatest.BrokerResource, "", false, kafkatest.Set("log.roll.ms", "60000")); got != kafkatest.Altered {
		t.Fatal(got)
	}
	if policy := b.catalog.ByName("a").Config().CleanupPolicy; policy.Compact || policy.Delete {
		t.Errorf("policy before the correction is %+v", policy)
	}
	want["retention.ms"] = "-1"
	if got := c.IncrementalAlter(kafkatest.TopicResource, "a", false, kafkatest.Set("retention.ms", "-1")); got != kafkatest.Altered {
		t.Fatal(got)
	}
	policy := b.catalog.ByName("a").Config().CleanupPolicy
	if got := b.storedConfig(path); !maps.Equal(got, want) || !policy.Compact {
		t.Errorf("stored %v, want %v; policy %+v", got, want, policy)
	}
}

func TestQuotaRemovalKeepsScramCredentials(t *testing.T) {
	c := startBroker(t, t.TempDir()).dial()
	upsertScram(c)
	r := kmsg.NewPtrAlterClientQuotasRequest()
	r.Entries = []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: entityUser, Name: new("u")}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "SCRAM-SHA-256", Remove: true}},
	}}
	wantCode(t, "removal", kafkatest.Do[*kmsg.AlterClientQuotasResponse](c, 1, r).Entries[0].ErrorCode, nil)
	if got := scramUsers(c); got != "u:1/4096" {
		t.Errorf("credentials are %q", got)
	}
}
