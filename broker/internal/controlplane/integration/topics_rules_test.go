package integration_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

const validationKey = "gregor.value.schema.validation"

// settingPaths tries a topic's settings on each path, without storing them. Its functions return the refusal, or "".
type settingPaths struct {
	broker *brokertest.Broker
	client *kafkatest.Client
}

func (s settingPaths) create(topic string, keys []string) string {
	r := kafkatest.CreateTopicsRequest(kafkatest.NewTopic(topic, 1, 1, keys...))
	r.ValidateOnly = true
	if got := kafkatest.Do[*kmsg.CreateTopicsResponse](s.client, 7, r).Topics[0]; got.ErrorCode != 0 {
		return kafkatest.Text(got.ErrorMessage)
	}
	return ""
}

func (s settingPaths) alter(topic string, keys []string) string {
	var ops []kmsg.IncrementalAlterConfigsRequestResourceConfig
	for pair := range slices.Chunk(keys, 2) {
		ops = append(ops, kafkatest.Set(pair[0], pair[1]))
	}
	return strings.TrimPrefix(s.client.IncrementalAlter(kafkatest.TopicResource, topic, true, ops...), kafkatest.Altered)
}

func (s settingPaths) link(topic string, keys []string) string {
	c := topics.CopiedChange{Topic: topic, After: map[string]string{}, Sibling: func(name string) map[string]string {
		return map[string]map[string]string{"target": {}}[name]
	}}
	for pair := range slices.Chunk(keys, 2) {
		c.After[pair[0]] = pair[1]
	}
	if err := brokertest.Part[*topics.Admin](s.broker).CheckCopied(s.broker.T.Context(), c); err != nil {
		return err.Error()
	}
	return ""
}

// register registers broker 7, waits until it is recorded, and returns its session.
func (s settingPaths) register(zk *brokertest.ZooKeeper, capabilities []string) *brokertest.Session {
	t, session := s.broker.T, zk.Session()
	node := meta.BrokerNode{
		Endpoints:    []meta.Endpoint{{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: "127.0.0.1"}},
		Capabilities: capabilities,
	}
	brokertest.Must(t, session.Multi(t.Context(), meta.CreateOp(meta.BrokerPath(7), node.Encode(), meta.Ephemeral)))
	waittest.For(t, func() bool {
		known, err := metanode.KnownBrokers(t.Context(), session)
		return err == nil && slices.Equal(known[7].Capabilities, capabilities)
	})
	return session
}

func wantRefusal(t testing.TB, what, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) || want == "" && got != "" {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func TestEveryRuleOnEveryPath(t *testing.T) {
	zk := brokertest.NewZooKeeper(t)
	b := brokertest.NewMember(t, zk.Session(), broker.Config{}, t.TempDir(), "gregor.remote.url", "file://"+t.TempDir(),
		"gregor.remote.backup", "false", "gregor.registry.listener", "127.0.0.1:0").MustStart()
	s := settingPaths{b, b.Dial()}
	s.client.CreateTopic("plain", 1)
	s.client.CreateTopic("target", 1)
	s.client.CreateTopic("mirror", 1)
	brokertest.Must(t, brokertest.Part[*topics.Admin](b).ConfigureMirrors(t.Context(), []string{"mirror"},
		func(_ string, keys map[string]string) {
			keys["gregor.mirror"] = "old/paused/AAAAAAAAAAAAAAAAAAAAAQ/7/1"
		}))
	b.Change(brokertest.ToolTopic("replicated", `"0":[0,7]`)) // makes broker 7 a member
	waittest.For(t, func() bool { return b.Topic("replicated") != nil })

	t.Run("checks", func(t *testing.T) { tryChecks(t, s) })
	live, err := b.Controller().Brokers(t.Context())
	brokertest.Must(t, err)
	all := live[0].Capabilities
	for _, lacking := range append([]string{"nothing"}, all...) {
		session := s.register(zk, slices.DeleteFunc(slices.Clone(all), func(c string) bool { return c == lacking }))
		tryCapabilities(t, s, lacking, "up")
		brokertest.Must(t, session.Expire())
		tryCapabilities(t, s, lacking, "down")
	}
}

func tryChecks(t testing.TB, s settingPaths) {
	for _, row := range []struct{ keys, user, link string }{
		{"gregor.archive true", "needs a folder", "needs a folder"},
		{"gregor.deliver.to absent gregor.deliver.after.ms 1", "does not exist", "not a mirror of the same link"},
		{validationKey + " true errors.deadletterqueue.group.enable true", "any dead letter", "any dead letter"},
		{tieredKey + " true gregor.key.index true", "remove gregor.key.index", "remove gregor.key.index"},
		{tieredKey + " true local.retention.ms -1", "must not be -1", "broker 7 cannot hold the tiered topic"},
	} {
		keys := strings.Fields(row.keys)
		wantRefusal(t, "create with "+row.keys, s.create("new", keys), row.user)
		wantRefusal(t, "alter to "+row.keys, s.alter("replicated", keys), row.user)
		wantRefusal(t, "copy "+row.keys, s.link("replicated", keys), row.link)
	}
	format := []string{"message.format.version", "0.10.2"}
	wantRefusal(t, "create with one replica", s.create("new", format), "")
	wantRefusal(t, "alter with one replica", s.alter("plain", format), "")
	wantRefusal(t, "alter with two replicas", s.alter("replicated", format), "no leader epochs")
	wantRefusal(t, "copy the format", s.link("new", format), "no leader epochs")

	const internal = "__consumer_offsets"
	unclean := []string{"unclean.leader.election.enable", "true"}
	wantRefusal(t, "create an internal topic", s.create(internal, unclean), internal)
	s.client.AutoCreate(internal)
	wantRefusal(t, "alter an internal topic", s.alter(internal, unclean), internal)
	wantRefusal(t, "copy an internal topic", s.link(internal, unclean), internal)
}

// tryCapabilities expects a refusal only where a setting needs the capability that broker 7 lacks.
func tryCapabilities(t testing.TB, s settingPaths, lacking, state string) {
	const all, older = "create alter link", "broker 7 runs Apache Kafka or an older gregor"
	for _, row := range []struct{ capability, keys, paths, refusal string }{
		{config.DeliveryCapability, "gregor.deliver.to target gregor.deliver.after.ms 1", all, "would not deliver"},
		{config.RegistryCapability, validationKey + " true", all, "off on broker 7"},
		{config.StrategiesCapability, "gregor.key.subject.name.strategy RecordNameStrategy", all, older},
		{config.StrategiesCapability, "gregor.value.subject.name.strategy RecordNameStrategy", all, older},
		{config.BackupCapability, "gregor.backup.enable false", all, older},
		{config.RetentionGroupsCapability, "gregor.retention.groups workers", all, "would delete unfinished records"},
		{config.TieredCapability, tieredKey + " true", all + " alter-mirror", "broker 7 cannot hold the tiered topic"},
	} {
		keys, want := strings.Fields(row.keys), ""
		if row.capability == lacking {
			want = row.refusal
		}
		for path := range strings.FieldsSeq(row.paths) {
			var got string
			switch path {
			case "create":
				got = s.create("new", keys)
			case "alter":
				got = s.alter("plain", keys)
			case "alter-mirror":
				got = s.alter("mirror", keys)
			case "link":
				got = s.link("new", keys)
			}
			wantRefusal(t, fmt.Sprintf("%s %s, while broker 7 is %s and lacks %s", path, row.keys, state, lacking), got, want)
		}
	}
}

func TestArchiveBesideAnOlderBroker(t *testing.T) {
	zk := brokertest.NewZooKeeper(t)
	b := brokertest.NewMember(t, zk.Session(), broker.Config{}, t.TempDir(), "gregor.archive.dir", t.TempDir()).MustStart()
	s := settingPaths{b, b.Dial()}
	s.client.CreateTopic("plain", 1)
	s.client.CreateTopic("archived", 1, "gregor.archive", "true")
	s.register(zk, []string{"another"})

	const refusal = "broker 7 runs Apache Kafka or an older gregor, and would delete expired segments without archiving"
	on := []string{"gregor.archive", "true"}
	wantRefusal(t, "create with an archive", s.create("new", on), refusal)
	wantRefusal(t, "turn the archive on", s.alter("plain", on), refusal)
	wantRefusal(t, "copy the archive's key", s.link("new", on), refusal)
	wantRefusal(t, "turn the archive off", s.alter("archived", []string{"gregor.archive", "false"}), "")
	wantRefusal(t, "change another key", s.alter("archived", []string{"retention.ms", "1000"}), "")
}

func TestNodeThatRestartsWithoutTheRegistry(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		registry := []string{"gregor.registry.listener", "127.0.0.1:0"}
		q := brokertest.NewCluster(t, 3)
		q.Settings = [][]string{registry, registry, registry}
		q.StartAll()
		q.CreateTopic("orders", []int32{0, 1, 2}, validationKey, "true")
		q.CreateTopic("plain", []int32{0})
		s := settingPaths{q.Brokers[0], q.Brokers[0].Dial()}
		missing := func() problem.List {
			question := &protocol.QuestionRequest{Name: "brokers.health", Body: []byte("{}")}
			var all problem.List
			brokertest.Must(t, json.Unmarshal(kafkatest.Do[*protocol.QuestionResponse](s.client, 0, question).Body, &all))
			return all.Where(func(p problem.Problem) bool { return p.Kind == problem.RegistryMissing })
		}

		q.Brokers[2].Stop()
		q.Settings[2] = nil
		q.Start(2)
		waittest.For(t, func() bool { return len(missing()) > 0 })
		if p := missing()[0]; !p.Fails || (problem.List{p}).For(problem.Readiness)[0].Fails || p.Subject != problem.Broker(2) || p.Detail != "orders" {
			t.Errorf("another broker reports %#v", p)
		}

		q.Brokers[2].Stop()
		waittest.For(t, func() bool { return !s.broker.Cluster().Snapshot().IsLive(2) })
		wantRefusal(t, "while the node is down", s.alter("plain", []string{validationKey, "true"}), "off on broker 2")

		q.Settings[2] = registry
		q.Start(2)
		waittest.Until(t, func() error { return waittest.Equal(s.alter("plain", []string{validationKey, "true"}), "") })
		if left := missing(); len(left) > 0 {
			t.Errorf("after the fix: %v", left)
		}
	})
}
