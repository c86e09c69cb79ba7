package broker

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/kafkatest"
)

func TestDescribeTopicConfigsAtEveryVersion(t *testing.T) {
	c := startBroker(t, t.TempDir(), "log.index.interval.bytes", "8192").dial()
	c.CreateTopic("a", 1, "cleanup.policy", "compact")
	for v := int16(0); v <= 4; v++ {
		r := kafkatest.DescribeConfigsRequest(kafkatest.TopicResource, "a")
		r.IncludeSynonyms, r.IncludeDocumentation = true, true
		got := kafkatest.Do[*kmsg.DescribeConfigsResponse](c, v, r).Resources[0]
		if got.ErrorCode != 0 || kafkatest.Text(got.ErrorMessage) != "" || got.ResourceName != "a" || got.ResourceType != kafkatest.TopicResource || len(got.Configs) < 30 {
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
				t.Errorf("v%d: %s has type %d and documentation %s", v, e.Name, e.ConfigType, kafkatest.Text(e.Documentation))
			}
			if v >= 1 && e.Name == "cleanup.policy" && (len(e.ConfigSynonyms) != 2 || e.ConfigSynonyms[1].Name != "log.cleanup.policy" || kafkatest.Text(e.Value) != "compact") {
				t.Errorf("v%d: %s has value %s and synonyms %+v", v, e.Name, kafkatest.Text(e.Value), e.ConfigSynonyms)
			}
		}
		if len(sources) > 0 {
			t.Errorf("v%d: %v are missing", v, sources)
		}
	}
}

func TestDescribeConfigsNamed(t *testing.T) {
	b := startBroker(t, t.TempDir())
	c := b.dial()
	c.CreateTopic("a", 1)
	id := fmt.Sprint(b.nodeID)
	count := func(kind kmsg.ConfigResourceType, name string, keys []string) int {
		return len(kafkatest.Do[*kmsg.DescribeConfigsResponse](c, 4, kafkatest.DescribeConfigsRequest(kind, name, keys...)).Resources[0].Configs)
	}
	if got := count(kafkatest.TopicResource, "a", []string{"flush.ms", "nope", "segment.bytes"}); got != 2 {
		t.Errorf("%d topic keys of two known ones", got)
	}
	all := count(kafkatest.BrokerResource, id, nil)
	if empty := count(kafkatest.BrokerResource, id, []string{}); empty != all || all < 40 {
		t.Errorf("%d broker keys without names, %d with an empty list", all, empty)
	}
	for _, key := range []string{"num.partitions", "default.replication.factor", "auto.create.topics.enable", "min.insync.replicas", "log.retention.hours",
		"message.max.bytes", "delete.topic.enable", "offsets.retention.minutes", "advertised.listeners", "authorizer.class.name", "log.dirs", "listeners"} {
		if c.Config(kafkatest.BrokerResource, id, key) == "" {
			t.Errorf("broker key %s is not there", key)
		}
	}
	if got := c.Config(kafkatest.BrokerResource, id, "broker.id"); !strings.HasPrefix(got, id+" ") {
		t.Errorf("broker.id is %q, want %s", got, id)
	}
	got := kafkatest.Do[*kmsg.DescribeConfigsResponse](c, 4, kafkatest.DescribeConfigsRequest(kafkatest.BrokerResource, id, "num.partitions")).Resources[0].Configs[0]
	if !got.ReadOnly || len(got.ConfigSynonyms) != 0 || got.Documentation != nil {
		t.Errorf("%+v", got)
	}
}

// One bad resource leaves the others alone.
func TestDescribeConfigsErrors(t *testing.T) {
	b := startBroker(t, t.TempDir())
	c := b.dial()
	c.CreateTopic("good", 1)
	resources := []struct {
		kind kmsg.ConfigResourceType
		name string
		code int16
		text string
	}{
		{kafkatest.TopicResource, "nothere", 3, ""},
		{kafkatest.TopicResource, "a b", 17, "Topic name is invalid: 'a b' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"},
		{kafkatest.BrokerResource, "77", 42, fmt.Sprintf("Unexpected broker id, expected %d or empty string, but received 77", b.nodeID)},
		{kafkatest.BrokerResource, "abc", 42, "Broker id must be an integer, but it is: abc"},
		{99, "x", 42, kerr.InvalidRequest.Description},
		{kmsg.ConfigResourceTypeBrokerLogger, fmt.Sprint(b.nodeID), 0, ""},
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
			if got := resp.Resources[i]; got.ErrorCode != want.code || kafkatest.Text(got.ErrorMessage) != want.text || got.ResourceName != want.name || got.ResourceType != want.kind {
				t.Errorf("v%d: %d %q %+v, want %+v", v, got.ErrorCode, kafkatest.Text(got.ErrorMessage), got, want)
			}
		}
	}
}

func TestBrokerKeysChangeAtRunTime(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir, "log.retention.bytes", "1000000")
	c := b.dial()
	id := fmt.Sprint(b.nodeID)
	c.CreateTopic("a", 1)
	c.CreateTopic("own", 1, "retention.ms", "1")
	set := func(name, key, value string) {
		t.Helper()
		if got := c.IncrementalAlter(kafkatest.BrokerResource, name, false, kafkatest.ConfigOp(key, kmsg.IncrementalAlterConfigOpSet, value)); got != "0 <null>" {
			t.Fatalf("setting %s for %q: %s", key, name, got)
		}
	}
	set("", "log.retention.ms", "200")
	set(id, "log.segment.bytes", "2000000")
	set(id, "log.retention.bytes", "5")
	want := func(kind kmsg.ConfigResourceType, name, key, want string) {
		t.Helper()
		if got := c.Config(kind, name, key); !strings.HasPrefix(got, want) {
			t.Errorf("%s of %q is %q, want %q", key, name, got, want)
		}
	}
	check := func() {
		t.Helper()
		want(kafkatest.BrokerResource, "", "log.retention.ms", "200 3 log.retention.ms=200/3")
		want(kafkatest.BrokerResource, "", "log.segment.bytes", "")
		want(kafkatest.BrokerResource, id, "log.retention.ms", "200 3 log.retention.ms=200/3")
		want(kafkatest.BrokerResource, id, "log.segment.bytes", "2000000 2 log.segment.bytes=2000000/2 log.segment.bytes=1073741824/5")
		want(kafkatest.BrokerResource, id, "log.retention.bytes", "5 2 log.retention.bytes=5/2 log.retention.bytes=1000000/4")
		want(kafkatest.TopicResource, "a", "retention.ms", "200 3 log.retention.ms=200/3")
		want(kafkatest.TopicResource, "own", "retention.ms", "1 1 retention.ms=1/1")
		for name, want := range map[string]int64{"a": 200, "own": 1} {
			effective := b.catalog.ByName(name).Config()
			if effective.RetentionMs != want || effective.SegmentBytes != 2000000 || effective.RetentionBytes != 5 {
				t.Errorf("topic %s works with %+v", name, effective)
			}
		}
	}
	check()
	b.stopClean()
	b = startBroker(t, dir, "log.retention.bytes", "1000000")
	c = b.dial()
	check()

	if got := c.IncrementalAlter(kafkatest.BrokerResource, id, false, kafkatest.ConfigOp("log.retention.bytes", kmsg.IncrementalAlterConfigOpDelete, "")); got != "0 <null>" {
		t.Errorf("deleting: %s", got)
	}
	want(kafkatest.BrokerResource, id, "log.retention.bytes", "1000000 4")
	if got := c.AlterConfigs(kafkatest.BrokerResource, "", false); got != "0 <null>" {
		t.Errorf("clearing: %s", got)
	}
	want(kafkatest.TopicResource, "a", "retention.ms", "604800000 5")
	if got := b.catalog.ByName("a").Config().RetentionMs; got != 604800000 {
		t.Errorf("retention.ms is still %d", got)
	}
}
