package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

func TestDescribeTopicConfigsAtEveryVersion(t *testing.T) {
	c := brokertest.Start(t, t.TempDir(), "log.index.interval.bytes", "8192").Dial()
	c.CreateTopic("a", 1, "cleanup.policy", "compact")
	for v := int16(0); v <= 4; v++ {
		r := kafkatest.DescribeConfigsRequest(kafkatest.TopicResource, "a")
		r.IncludeSynonyms, r.IncludeDocumentation = true, true
		got := kafkatest.Do[*kmsg.DescribeConfigsResponse](c, v, r).Resources[0]
		if got.ErrorCode != 0 || kafkatest.Text(got.ErrorMessage) != "" || got.ResourceName != "a" ||
			got.ResourceType != kafkatest.TopicResource || len(got.Configs) < 30 {
			t.Fatalf("v%d: %d %s, %d keys", v, got.ErrorCode, kafkatest.Text(got.ErrorMessage), len(got.Configs))
		}
		sources := map[string]kmsg.ConfigSource{"cleanup.policy": 1, "index.interval.bytes": 4, "flush.ms": 5}
		for i := range got.Configs {
			e := &got.Configs[i]
			source, watched := sources[e.Name]
			if !watched {
				continue
			}
			delete(sources, e.Name)
			if v == 0 && e.IsDefault != (source == 5) || v >= 1 && e.Source != source || e.ReadOnly || e.IsSensitive {
				t.Errorf("v%d: %+v", v, e)
			}
			if (e.ConfigType != 0) != (v >= 3) || (e.Documentation != nil) != (v >= 3) {
				t.Errorf("v%d: %s has type %d and documentation %s", v, e.Name, e.ConfigType,
					kafkatest.Text(e.Documentation))
			}
			if v >= 1 && e.Name == "cleanup.policy" &&
				(len(e.ConfigSynonyms) != 2 || e.ConfigSynonyms[1].Name != "log.cleanup.policy" ||
					kafkatest.Text(e.Value) != "compact") {
				t.Errorf("v%d: %s has value %s and synonyms %+v", v, e.Name, kafkatest.Text(e.Value), e.ConfigSynonyms)
			}
		}
		if len(sources) > 0 {
			t.Errorf("v%d: %v are missing", v, sources)
		}
	}
}

func TestDescribeConfigsNamed(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.CreateTopic("a", 1)
	id := fmt.Sprint(b.NodeID())
	count := func(kind kmsg.ConfigResourceType, name string, keys []string) int {
		return len(kafkatest.Do[*kmsg.DescribeConfigsResponse](c, 4,
			kafkatest.DescribeConfigsRequest(kind, name, keys...)).Resources[0].Configs)
	}
	if got := count(kafkatest.TopicResource, "a", []string{"flush.ms", "nope", "segment.bytes"}); got != 2 {
		t.Errorf("%d topic keys of two known ones", got)
	}
	all := count(kafkatest.BrokerResource, id, nil)
	if empty := count(kafkatest.BrokerResource, id, []string{}); empty != all || all < 40 {
		t.Errorf("%d broker keys without names, %d with an empty list", all, empty)
	}
	for _, key := range []string{"num.partitions", "default.replication.factor", "auto.create.topics.enable",
		"min.insync.replicas", "log.retention.hours",
		"message.max.bytes", "delete.topic.enable", "offsets.retention.minutes", "advertised.listeners",
		"authorizer.class.name", "log.dirs", "listeners"} {
		if c.Config(kafkatest.BrokerResource, id, key) == "" {
			t.Errorf("broker key %s is not there", key)
		}
	}
	if got := c.Config(kafkatest.BrokerResource, id, "broker.id"); !strings.HasPrefix(got, id+" ") {
		t.Errorf("broker.id is %q, want %s", got, id)
	}
	got := kafkatest.Do[*kmsg.DescribeConfigsResponse](c, 4,
		kafkatest.DescribeConfigsRequest(kafkatest.BrokerResource, id, "num.partitions")).Resources[0].Configs[0]
	if !got.ReadOnly || len(got.ConfigSynonyms) != 0 || got.Documentation != nil {
		t.Errorf("%+v", got)
	}
}

// One invalid resource does not fail the others.
func TestDescribeConfigsErrors(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.CreateTopic("good", 1)
	resources := []struct {
		kind kmsg.ConfigResourceType
		name string
		code int16
		text string
	}{
		{kafkatest.TopicResource, "nothere", 3, ""},
		{kafkatest.TopicResource, "a b", 17,
			"Topic name is invalid: 'a b' contains one or more characters other than ASCII " +
				"alphanumerics, '.', '_' and '-'"},
		{kafkatest.BrokerResource, "77", 42,
			fmt.Sprintf("Unexpected broker id, expected %d or empty string, but received 77", b.NodeID())},
		{kafkatest.BrokerResource, "abc", 42, "Broker id must be an integer, but it is: abc"},
		{99, "x", 42, kerr.InvalidRequest.Description},
		{kmsg.ConfigResourceTypeBrokerLogger, fmt.Sprint(b.NodeID()), 0, ""},
		{kafkatest.BrokerResource, "", 0, ""},
		{kafkatest.TopicResource, "good", 0, ""},
		{kafkatest.TopicResource, "good", 42, "Each resource must appear at most once."},
	}
	for v := int16(0); v <= 4; v++ {
		r := kmsg.NewPtrDescribeConfigsRequest()
		for _, res := range resources {
			r.Resources = append(r.Resources, kafkatest.DescribeConfigsRequest(res.kind, res.name).Resources...)
		}
		resp := kafkatest.Do[*kmsg.DescribeConfigsResponse](c, v, r)
		for i, want := range resources {
			if got := resp.Resources[i]; got.ErrorCode != want.code || kafkatest.Text(got.ErrorMessage) != want.text ||
				got.ResourceName != want.name || got.ResourceType != want.kind {
				t.Errorf("v%d: %d %q %+v, want %+v", v, got.ErrorCode, kafkatest.Text(got.ErrorMessage), got, want)
			}
		}
	}
}

// Keys without effect and unknown keys are stored and shown, the latter without a value, which may be a password.
func TestKeysWithoutEffect(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	c := b.Dial()
	c.MustAlter(kafkatest.BrokerResource, "0", kafkatest.Set("num.io.threads", "9"),
		kafkatest.Set("my.plugin.key", "secret"), kafkatest.Set("listener.name.plaintext.max.connections", "10"))
	c.MustAlter(kafkatest.BrokerResource, "", kafkatest.Set("my.plugin.key", "other"),
		kafkatest.Set("leader.replication.throttled.rate", "1000"))
	b.Stop()
	c = brokertest.Start(t, dir).Dial()
	const want = "leader.replication.throttled.rate=1000 3 [leader.replication.throttled.rate=1000 3]\n" +
		"listener.name.plaintext.max.connections=10 2 " +
		"[listener.name.plaintext.max.connections=10 2] [max.connections=2147483647 5]\n" +
		"my.plugin.key=<null> 2 [my.plugin.key=<null> 2] [my.plugin.key=<null> 3]\n" +
		"num.io.threads=9 2 [num.io.threads=9 2] [num.io.threads=8 5]"
	got := c.Configs(kafkatest.BrokerResource, "0", "num.io.threads", "my.plugin.key",
		"listener.name.plaintext.max.connections", "leader.replication.throttled.rate")
	if got != want {
		t.Errorf("got\n%s", got)
	}
	got = c.Configs(kafkatest.BrokerResource, "")
	if got != "leader.replication.throttled.rate=1000 3 "+
		"[leader.replication.throttled.rate=1000 3]\nmy.plugin.key=<null> 3 [my.plugin.key=<null> 3]" {
		t.Errorf("got\n%s", got)
	}
}

// MirrorMaker 2 copies every setting that is not read-only. A copy with gregor.deliver.to would deliver again what the
// source has delivered, and one with gregor.write.enabled=false would stay empty.
func TestOwnTopicSettingsAreNotOfferedForCopying(t *testing.T) {
	c := brokertest.Start(t, t.TempDir()).Dial()
	c.CreateTopic("orders", 1)
	c.CreateTopic("later", 1, "gregor.deliver.to", "orders", "gregor.deliver.after.ms", "1", "retention.ms", "5")
	if code := c.SetTopicConfig("later", "gregor.deliver.after.ms", "200"); code != 0 {
		t.Fatalf("changing a setting: error %d", code)
	}
	r := kafkatest.DescribeConfigsRequest(kafkatest.TopicResource, "later")
	values := map[string]string{}
	for _, e := range kafkatest.Do[*kmsg.DescribeConfigsResponse](c, 4, r).Resources[0].Configs {
		values[e.Name] = kafkatest.Text(e.Value)
		if e.ReadOnly != strings.HasPrefix(e.Name, "gregor.") {
			t.Errorf("%s has ReadOnly %t", e.Name, e.ReadOnly)
		}
	}
	if values["gregor.deliver.to"] != "orders" || values["gregor.deliver.after.ms"] != "200" {
		t.Errorf("the settings cannot be read: %v", values)
	}
}
