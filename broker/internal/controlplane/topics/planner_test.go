package topics

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
)

func openTree(t testing.TB, path string) meta.Tree {
	t.Helper()
	tree, err := meta.OpenLocal(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tree.Close() })
	return tree
}

func treeFile(t testing.TB) string { return filepath.Join(t.TempDir(), meta.FileName) }

// startOn returns the planner of broker 1, which is alone.
func startOn(t testing.TB, tree meta.Tree) *Planner {
	t.Helper()
	control, err := controller.Start(t.Context(), tree, controller.Config{BrokerID: 1})
	if err != nil {
		t.Fatal(err)
	}
	return NewPlanner(control, Placement{Partitions: 3})
}

func start(t testing.TB) *Planner { return startOn(t, openTree(t, treeFile(t))) }

// reload opens the file of the tree again, as a new process does.
func reload(t testing.TB, tree meta.Tree, path string) *Planner {
	t.Helper()
	if err := tree.Close(); err != nil {
		t.Fatal(err)
	}
	return startOn(t, openTree(t, path))
}

func (p *Planner) mustLoad(t testing.TB) []controller.Topic {
	t.Helper()
	topics, err := p.control.Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return topics
}

func (p *Planner) mustCreate(t testing.TB, name string, partitions int32) controller.Topic {
	t.Helper()
	topic := auto(name, partitions, -1)
	topic.Config = map[string]*string{"retention.ms": new("5")}
	results, err := p.CreateTopics(t.Context(), []controller.NewTopic{topic}, false)
	if err != nil || results[0].Err != nil {
		t.Fatal(results, err)
	}
	return results[0].Topic
}

func TestPlanningDoesNotListTheTopics(t *testing.T) {
	c := start(t)
	plan := func() {
		if results, err := c.CreateTopics(t.Context(), []controller.NewTopic{auto("t.new_one", 1, 1)}, true); err != nil || results[0].Err != nil {
			t.Fatal(results, err)
		}
	}
	c.mustCreate(t, "t.0", 1)
	alone := testing.AllocsPerRun(5, plan)
	var many []controller.NewTopic
	for i := range 1000 {
		many = append(many, auto(fmt.Sprint("t.many_", i), 1, 1))
	}
	if _, err := c.CreateTopics(t.Context(), many, false); err != nil {
		t.Fatal(err)
	}
	if crowded := testing.AllocsPerRun(5, plan); crowded > 2*alone {
		t.Errorf("%v allocations beside 1,000 topics, and %v beside one", crowded, alone)
	}
}

func TestCollisionsWithStoredTopics(t *testing.T) {
	for name, tree := range map[string]meta.Tree{
		"searched": openTree(t, treeFile(t)),
		"listed":   struct{ meta.Tree }{openTree(t, treeFile(t))},
	} {
		c := startOn(t, tree)
		for _, existing := range []string{"a.b_c", "a_b.cd", "a.b-c", "_", "z."} {
			c.mustCreate(t, existing, 1)
		}
		for topic, want := range map[string]error{
			"a.b_c": kerr.TopicAlreadyExists, "a_b.c": kerr.InvalidTopicException, "a.b.cd": kerr.InvalidTopicException,
			"a_b-c": kerr.InvalidTopicException, "z_": kerr.InvalidTopicException,
			"a_b": nil, "a.b_": nil, "a.b_ce": nil, "z": nil, "._": nil,
		} {
			results, err := c.CreateTopics(t.Context(), []controller.NewTopic{auto(topic, 1, 1)}, true)
			if err != nil || !errors.Is(results[0].Err, want) {
				t.Errorf("%s: %s: got %v, %v, want %v", name, topic, results, err, want)
			}
		}
	}
}

func TestCreatedTopicsAreKafkasNodesAndComeBack(t *testing.T) {
	path := treeFile(t)
	tree := openTree(t, path)
	c := startOn(t, tree)
	res, err := c.CreateTopics(t.Context(), []controller.NewTopic{
		{Name: "b", Partitions: 2, Replication: 1, Config: map[string]*string{"cleanup.policy": new("compact")}},
		{Name: "bad name", Partitions: 1, Replication: 1},
		{Name: "a", Partitions: -1, Replication: -1},
	}, false)
	if err != nil {
		t.Fatal(err)
	}
	wantRefusal(t, res[1].Err, kerr.InvalidTopicException, "Topic name is invalid: 'bad name' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'")
	id := controller.FormatID(res[0].Topic.ID)
	want := map[string]string{
		"/brokers/topics/b":                    `{"partitions":{"0":[1],"1":[1]},"topic_id":"` + id + `","adding_replicas":{},"removing_replicas":{},"version":3}`,
		"/brokers/topics/b/partitions/1/state": `{"controller_epoch":1,"leader":1,"version":1,"leader_epoch":0,"isr":[1]}`,
		"/config/topics/b":                     `{"version":1,"config":{"cleanup.policy":"compact"}}`,
		"/config/topics/a":                     `{"version":1,"config":{}}`,
	}
	for path, data := range want {
		if got, _, err := tree.Get(t.Context(), path); string(got) != data {
			t.Errorf("%s is\n%s, %v; want\n%s", path, got, err, data)
		}
	}
	c = reload(t, tree, path)
	got := c.mustLoad(t)
	if want := []controller.Topic{res[2].Topic, res[0].Topic}; !reflect.DeepEqual(got, want) {
		t.Errorf("loaded\n%+v, want\n%+v", got, want)
	}
	if len(got[0].Partitions) != 3 {
		t.Errorf("default number of partitions gave %d", len(got[0].Partitions))
	}
}

func TestValidateOnlyWritesNothing(t *testing.T) {
	c := start(t)
	res, err := c.CreateTopics(t.Context(), []controller.NewTopic{auto("a", 2, 1), auto("b", 0, 1)}, true)
	if err != nil || res[0].Err != nil || len(res[0].Topic.Partitions) != 2 || res[1].Err == nil {
		t.Fatalf("%+v, %v", res, err)
	}
	c.mustCreate(t, "c", 1)
	if _, err := c.CreatePartitions(t.Context(), "c", 5, nil, true); err != nil {
		t.Error(err)
	}
	topics := c.mustLoad(t)
	if len(topics) != 1 || len(topics[0].Partitions) != 1 {
		t.Errorf("topics are %+v", topics)
	}
}

func TestCreatePartitions(t *testing.T) {
	path := treeFile(t)
	tree := openTree(t, path)
	c := startOn(t, tree)
	created := c.mustCreate(t, "a", 2)
	grown, err := c.CreatePartitions(t.Context(), "a", 4, nil, false)
	if err != nil || len(grown.Partitions) != 4 || grown.ID != created.ID || grown.Config["retention.ms"] != "5" {
		t.Fatalf("%+v, %v", grown, err)
	}
	grown, err = c.CreatePartitions(t.Context(), "a", 5, [][]int32{{1}}, false)
	if err != nil {
		t.Fatal(err)
	}
	refusals := []struct {
		topic      string
		count      int32
		assignment [][]int32
		code       *kerr.Error
		message    string
	}{
		{"a", 5, nil, kerr.InvalidPartitions, "Topic already has 5 partition(s)."},
		{"a", 2, nil, kerr.InvalidPartitions, "The topic a currently has 5 partition(s); 2 would not be an increase."},
		{"a", -1, nil, kerr.InvalidPartitions, "The topic a currently has 5 partition(s); -1 would not be an increase."},
		{"a", 1<<31 - 1, nil, kerr.PolicyViolation, "Excessively large number of additional partitions per request."},
		{"b", 5, nil, kerr.UnknownTopicOrPartition, "This server does not host this topic-partition."},
		{"a", 7, [][]int32{{1}}, kerr.InvalidReplicaAssignment, "Attempted to add 2 additional partition(s), but only 1 assignment(s) were specified."},
		{"a", 6, [][]int32{{2}}, kerr.InvalidReplicaAssignment, "The manual partition assignment includes broker 2, but no such broker is registered. Start it, or choose among the live brokers [1]."},
		{"a", 6, [][]int32{{}}, kerr.InvalidReplicaAssignment, "The manual partition assignment includes an empty replica list. Name at least one broker for each partition."},
		{"a", 6, [][]int32{{1, 1}}, kerr.InvalidReplicaAssignment, "The manual partition assignment includes the broker 1 more than once. Put each replica on a different broker."},
	}
	for _, tt := range refusals {
		_, err := c.CreatePartitions(t.Context(), tt.topic, tt.count, tt.assignment, false)
		wantRefusal(t, err, tt.code, tt.message)
	}
	c = reload(t, tree, path)
	if got := c.mustLoad(t); !reflect.DeepEqual(got, []controller.Topic{grown}) {
		t.Errorf("loaded\n%+v, want\n%+v", got, grown)
	}
}
