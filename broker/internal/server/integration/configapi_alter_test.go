package integration_test

import (
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
)

// step is a change of topic "a" and its overrides afterwards.
type step struct {
	ops  []kmsg.IncrementalAlterConfigsRequestResourceConfig
	want string
	own  map[string]string
}

func TestIncrementalAlterConfigs(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.CreateTopic("a", 1)
	type keys = map[string]string
	type ops = []kmsg.IncrementalAlterConfigsRequestResourceConfig
	same := keys{"retention.ms": "1000", "cleanup.policy": "delete"}
	unset := kafkatest.Set("retention.ms", "")
	unset.Value = nil
	steps := []step{
		{ops{kafkatest.Set("retention.ms", "1000"), kafkatest.Set("cleanup.policy", "compact")}, kafkatest.Altered,
			keys{"retention.ms": "1000", "cleanup.policy": "compact"}},
		{ops{kafkatest.Append("cleanup.policy", "delete")}, kafkatest.Altered,
			keys{"retention.ms": "1000", "cleanup.policy": "compact,delete"}},
		{ops{kafkatest.Append("cleanup.policy", "delete")}, kafkatest.Altered,
			keys{"retention.ms": "1000", "cleanup.policy": "compact,delete"}},
		{ops{kafkatest.Subtract("cleanup.policy", "compact,nothere")}, kafkatest.Altered, same},
		{ops{kafkatest.Delete("flush.ms")}, kafkatest.Altered, same},
		{ops{kafkatest.Delete("nope")}, kafkatest.Altered, same},
		{nil, kafkatest.Altered, same},
		{ops{kafkatest.Append("retention.ms", "5")},
			"40 Can't APPEND to key retention.ms because its type is not LIST.", same},
		{ops{kafkatest.Subtract("nope", "5")}, "40 Can't SUBTRACT to key nope because its type is not LIST.", same},
		{ops{kafkatest.Set("nope", "5")}, "40 Unknown topic config name: nope", same},
		{ops{kafkatest.Set("flush.ms", "5"), kafkatest.Set("retention.ms", "x")},
			"40 Invalid value x for configuration retention.ms: Not a number of type LONG", same},
		{ops{kafkatest.Set("retention.ms", "1"), kafkatest.Set("retention.ms", "2")},
			"42 Error due to duplicate config keys", same},
		{ops{unset}, "42 Null value not supported for : retention.ms", same},
		{ops{kafkatest.ConfigOp("retention.ms", 9, "1")}, "42 Unknown operation type 9 for retention.ms", same},
		{ops{kafkatest.Append("cleanup.policy", strings.Repeat("x", 32767))},
			"40 The value of cleanup.policy is longer than 32767 bytes.", same},
		{ops{kafkatest.Set("min.compaction.lag.ms", "100"), kafkatest.Set("max.compaction.lag.ms", "10")},
			"40 conflict topic config setting min.compaction.lag.ms (100) > max.compaction.lag.ms (10)", same},
		{ops{kafkatest.Delete("cleanup.policy"), kafkatest.Delete("retention.ms")}, kafkatest.Altered, keys{}},
		{ops{kafkatest.Append("cleanup.policy", "compact")}, kafkatest.Altered,
			keys{"cleanup.policy": "delete,compact"}},
	}
	for i, s := range steps {
		if got := c.IncrementalAlter(kafkatest.TopicResource, "a", false, s.ops...); got != s.want {
			t.Errorf("step %d: got %q, want %q", i, got, s.want)
		}
		if got := b.Topic("a").Overrides(); !maps.Equal(got, s.own) {
			t.Errorf("step %d: own keys are %v, want %v", i, got, s.own)
		}
	}
	if effective := b.Topic("a").Config(); !effective.CleanupPolicy.Compact || !effective.CleanupPolicy.Delete {
		t.Errorf("topic works with %+v", effective)
	}
}

func TestAlterConfigsReplaces(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	c := b.Dial()
	c.CreateTopic("a", 1, "retention.ms", "1", "flush.ms", "2")
	wrong := kafkatest.AlterConfigsRequest(kafkatest.TopicResource, "a", "flush.ms", "")
	wrong.Resources[0].Configs[0].Value = nil
	if got := kafkatest.Do[*kmsg.AlterConfigsResponse](c, 2, wrong).Resources[0]; got.ErrorCode != 42 ||
		kafkatest.Text(got.ErrorMessage) != "Null value not supported for : flush.ms" {
		t.Errorf("null value: %d %s", got.ErrorCode, kafkatest.Text(got.ErrorMessage))
	}
	for _, tt := range [][]string{
		{"42 Error due to duplicate config keys", "flush.ms", "1", "flush.ms", "2"},
		{"40 Invalid value x for configuration flush.ms: Not a number of type LONG", "flush.ms", "x"},
		{"40 Unknown topic config name: nope", "nope", "x"},
	} {
		if got := c.AlterConfigs(kafkatest.TopicResource, "a", false, tt[1:]...); got != tt[0] {
			t.Errorf("got %q, want %q", got, tt[0])
		}
	}
	if got := b.Topic("a").Overrides(); len(got) != 2 {
		t.Errorf("refused changes left %v", got)
	}
	for v := int16(0); v <= 2; v++ {
		value := fmt.Sprint(100 + v)
		got := kafkatest.Do[*kmsg.AlterConfigsResponse](c, v,
			kafkatest.AlterConfigsRequest(kafkatest.TopicResource, "a", "flush.ms", value)).Resources[0]
		if got.ErrorCode != 0 || got.ErrorMessage != nil || got.ResourceName != "a" ||
			got.ResourceType != kafkatest.TopicResource {
			t.Errorf("v%d: %+v", v, got)
		}
		if own := b.Topic("a").Overrides(); !maps.Equal(own, map[string]string{"flush.ms": value}) {
			t.Errorf("v%d: own keys are %v", v, own)
		}
	}
	b.Stop()
	b = brokertest.Start(t, dir)
	if got := b.Topic("a"); !maps.Equal(got.Overrides(), map[string]string{"flush.ms": "102"}) ||
		got.Config().FlushMs != 102 {
		t.Errorf("after a restart: %v, %+v", got.Overrides(), got.Config())
	}
	if got := b.Dial().AlterConfigs(kafkatest.TopicResource, "a", false); got != kafkatest.Altered ||
		len(b.Topic("a").Overrides()) != 0 {
		t.Errorf("clearing: %s, left %v", got, b.Topic("a").Overrides())
	}
}

func TestAlterValidateOnly(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.CreateTopic("a", 1)
	for kind, key := range map[kmsg.ConfigResourceType]string{kafkatest.TopicResource: "retention.ms",
		kafkatest.BrokerResource: "log.retention.ms"} {
		name := map[kmsg.ConfigResourceType]string{kafkatest.TopicResource: "a",
			kafkatest.BrokerResource: fmt.Sprint(b.NodeID())}[kind]
		if got := c.IncrementalAlter(kind, name, true, kafkatest.Set(key, "7")); got != kafkatest.Altered {
			t.Errorf("%s: %s", key, got)
		}
		if got := c.AlterConfigs(kind, name, true, key, "7"); got != kafkatest.Altered {
			t.Errorf("%s: %s", key, got)
		}
		if got := c.IncrementalAlter(kind, name, true, kafkatest.Set(key, "x")); got == kafkatest.Altered {
			t.Errorf("%s=x is fine", key)
		}
		if got := c.Config(kind, name, key); strings.HasPrefix(got, "7 ") {
			t.Errorf("%s was changed", key)
		}
	}
}

func TestAlterRefusals(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.CreateTopic("a", 1)
	id := fmt.Sprint(b.NodeID())
	tests := []struct {
		kind      kmsg.ConfigResourceType
		name, key string
		value     string
		want      string
	}{
		{kafkatest.TopicResource, "nothere", "flush.ms", "1", "3 The topic 'nothere' does not exist."},
		{kafkatest.TopicResource, "", "flush.ms", "1", "42 Default topic resources are not allowed."},
		{kafkatest.TopicResource, "a b", "flush.ms", "1",
			"17 Topic name is invalid: 'a b' contains one or more characters other than ASCII " +
				"alphanumerics, '.', '_' and '-'"},
		{kafkatest.BrokerResource, id, "num.partitions", "2",
			"42 Cannot update these configs dynamically: [num.partitions]"},
		{kafkatest.BrokerResource, "", "node.id", "2", "42 Cannot update these configs dynamically: [node.id]"},
		{kafkatest.BrokerResource, id, "max.connections", "0",
			"42 Invalid value 0 for configuration max.connections: "},
		{kafkatest.BrokerResource, "", "listeners", "PLAINTEXT://127.0.0.1:0",
			"42 Cannot update these configs at default cluster level, broker id must be specified: [listeners]"},
		{kafkatest.BrokerResource, id, "listeners", "OTHER://127.0.0.1:0",
			"42 Invalid value OTHER://127.0.0.1:0 for configuration listeners: listener OTHER has " +
				"no security protocol"},
		{kafkatest.BrokerResource, id, "ssl.keystore.location", "/x",
			"42 These security configs can be dynamically updated only per-listener using the " +
				"listener prefix: [ssl.keystore.location]"},
		{kafkatest.BrokerResource, id, "listener.name.plaintext.plain.sasl.jaas.config", "${file:/x:y}",
			"42 Invalid value [hidden] for configuration listener.name.plaintext.plain.sasl.jaas.config: "},
		{kafkatest.BrokerResource, id, "max.connections.per.ip.overrides", "127.0.0.1",
			"42 Invalid value 127.0.0.1 for configuration max.connections.per.ip.overrides: "},
		{kafkatest.BrokerResource, id, "max.connections.per.ip", "0",
			"42 Invalid value 0 for configuration max.connections.per.ip: can be set to zero only " +
				"if max.connections.per.ip.overrides property is set."},
		{kafkatest.BrokerResource, id, "log.retention.ms", "x",
			"42 Invalid value x for configuration log.retention.ms: "},
		{kafkatest.BrokerResource, "77", "log.retention.ms", "1",
			"42 Unexpected broker id, expected " + id + ", but received 77"},
		{kafkatest.BrokerResource, "abc", "log.retention.ms", "1", "42 Node id must be an integer, but it is: abc"},
		{99, "x", "y", "z", "42 Unknown resource type 99"},
	}
	for _, tt := range tests {
		got := c.IncrementalAlter(tt.kind, tt.name, false, kafkatest.Set(tt.key, tt.value))
		if !strings.HasPrefix(got, tt.want) {
			t.Errorf("incremental: got %q, want %q", got, tt.want)
		}
		if got := c.AlterConfigs(tt.kind, tt.name, false, tt.key, tt.value); !strings.HasPrefix(got, tt.want) {
			t.Errorf("replacing: got %q, want %q", got, tt.want)
		}
	}
	// A resource that is there twice is refused, and the one beside it is not.
	r := kafkatest.IncrementalAlterRequest(kafkatest.TopicResource, "a", kafkatest.Set("flush.ms", "1"))
	r.Resources = append(r.Resources, r.Resources[0],
		kafkatest.IncrementalAlterRequest(kafkatest.BrokerResource, id,
			kafkatest.Set("log.retention.ms", "9")).Resources[0])
	for v := int16(0); v <= 1; v++ {
		resp := kafkatest.Do[*kmsg.IncrementalAlterConfigsResponse](c, v, r)
		codes := []int16{resp.Resources[0].ErrorCode, resp.Resources[1].ErrorCode, resp.Resources[2].ErrorCode}
		if fmt.Sprint(codes) != "[42 42 0]" ||
			kafkatest.Text(resp.Resources[0].ErrorMessage) != "Each resource must appear at most once." {
			t.Errorf("v%d: errors %v", v, codes)
		}
	}
}

// A topic whose configuration a tool wrote badly keeps its valid keys, and the broker's defaults do not clean it.
func TestInvalidConfigDeletesNothing(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	b.Dial().AutoCreate("a")
	b.Stop()
	tree, err := meta.OpenLocal(filepath.Join(dir, meta.FileName))
	if err != nil {
		t.Fatal(err)
	}
	const own = `{"version":1,"config":{"retention.ms":"-1","cleanup.policy":"x","max.message.bytes":"5000"}}`
	err = tree.Multi(t.Context(), meta.SetOp(meta.TopicConfigPath("a"), []byte(own), meta.AnyVersion))
	if err == nil {
		err = tree.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	b = brokertest.Start(t, dir)
	for _, name := range []string{"a", "b"} { // as found at the start, and as a controller tells of one
		if name == "b" {
			b.Apply(replica.Update{Name: name, Config: b.StoredConfig(meta.TopicConfigPath("a"))})
		}
		c := b.Topic(name).Config()
		if c.CleanupPolicy.Delete || c.CleanupPolicy.Compact || c.RetentionMs != -1 || c.MaxMessageBytes != 5000 {
			t.Errorf("configuration of %s in force is %+v", name, *c)
		}
	}
}

func TestCorrectingInvalidTopicKeyKeepsTheOthers(t *testing.T) {
	dir, path := t.TempDir(), meta.TopicConfigPath("a")
	b := brokertest.Start(t, dir)
	b.Dial().CreateTopic("a", 1)
	want := map[string]string{"cleanup.policy": "compact", "retention.ms": "forever"}
	b.StoreConfig(path, want)
	b.Stop()
	b = brokertest.Start(t, dir)
	c := b.Dial()
	for key, value := range want { // clients of AlterConfigs write back what they are shown
		if got := c.Config(kafkatest.TopicResource, "a", key); !strings.HasPrefix(got, value+" ") {
			t.Errorf("%s is described as %q, want %s", key, got, value)
		}
	}
	got := c.IncrementalAlter(kafkatest.TopicResource, "a", false, kafkatest.Set("segment.ms", "60000"))
	if got == kafkatest.Altered {
		t.Error("a change that leaves retention.ms invalid is accepted")
	}
	c.MustAlter(kafkatest.BrokerResource, "", kafkatest.Set("log.roll.ms", "60000"))
	if policy := b.Topic("a").Config().CleanupPolicy; policy.Compact || policy.Delete {
		t.Errorf("policy before the correction is %+v", policy)
	}
	want["retention.ms"] = "-1"
	c.MustAlter(kafkatest.TopicResource, "a", kafkatest.Set("retention.ms", "-1"))
	policy := b.Topic("a").Config().CleanupPolicy
	if got := b.StoredConfig(path); !maps.Equal(got, want) || !policy.Compact {
		t.Errorf("stored %v, want %v; policy %+v", got, want, policy)
	}
}
