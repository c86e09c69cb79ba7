package topology

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// join regroups the topic in, and joins the result with the topic table.
func join() *Topology {
	return &Topology{Subtopologies: []Subtopology{
		{ID: "0", SourceTopics: []string{"in"}, RepartitionSinkTopics: []string{"keyed"}},
		{
			ID: "1", SourceTopics: []string{"table"}, RepartitionSourceTopics: []InternalTopic{{Name: "keyed"}},
			StateChangelogTopics: []InternalTopic{{Name: "log", ReplicationFactor: 3, Configs: []Config{{"a", "b"}}}},
			CopartitionGroups:    []CopartitionGroup{{SourceTopics: []int16{0}, RepartitionSourceTopics: []int16{0}}},
		},
	}}
}

type catalog map[string]int32

func (c catalog) partitions(topic string) int32 { return c[topic] }

func TestValidate(t *testing.T) {
	if problem := join().Validate(); problem != nil {
		t.Fatal(problem)
	}
	for want, change := range map[string]func(s []Subtopology){
		"__consumer_offsets in a": func(s []Subtopology) { s[0].SourceTopics[0] = "__consumer_offsets" },
		"a b are not valid":       func(s []Subtopology) { s[1].StateChangelogTopics[0].Name = "a b" },
		"Regular expressions":     func(s []Subtopology) { s[0].SourceTopicRegex = []string{".*"} },
		"it is set to 3":          func(s []Subtopology) { s[1].StateChangelogTopics[0].Partitions = 3 },
		"has -1 partitions":       func(s []Subtopology) { s[1].RepartitionSourceTopics[0].Partitions = -1 },
		"index outside":           func(s []Subtopology) { s[1].CopartitionGroups[0].SourceTopics[0] = 1 },
		"appears twice":           func(s []Subtopology) { s[1].ID = "0" },
		"never used as a sink":    func(s []Subtopology) { s[0].RepartitionSinkTopics = nil },
		"No source topics":        func(s []Subtopology) { s[1] = Subtopology{ID: "1"} },
		"id has 256 bytes":        func(s []Subtopology) { s[0].ID = strings.Repeat("x", 256) },
		"has 32768 bytes":         func(s []Subtopology) { s[1].StateChangelogTopics[0].Configs[0].Value = strings.Repeat("x", 1<<15) },
		"at most 1048576":         func(s []Subtopology) { s[0].SourceTopics = slices.Repeat([]string{"1234567"}, 1<<17) },
		"loops": func(s []Subtopology) {
			s[0].SourceTopics, s[0].RepartitionSourceTopics = nil, s[1].RepartitionSourceTopics
		},
	} {
		changed := join()
		change(changed.Subtopologies)
		if problem := changed.Validate(); problem == nil || !strings.Contains(problem.Message, want) {
			t.Errorf("got %v, want %q", problem, want)
		}
		if changed.Equal(join()) {
			t.Errorf("%s: Equal misses the change", want)
		}
	}
}

func TestConfigure(t *testing.T) {
	fixed, joined := join(), join()
	fixed.Subtopologies[1].RepartitionSourceTopics[0].Partitions = 5
	s := &joined.Subtopologies[1]
	s.SourceTopics, s.CopartitionGroups[0].SourceTopics = []string{"table", "in"}, []int16{0, 1}
	for _, c := range []struct {
		topology *Topology
		topics   catalog
		want     string
	}{
		{join(), nil, "{1 Source topics in, table are missing.}"},
		{join(), catalog{"in": 8, "table": 2}, "[{keyed 2 -1 []} {log 2 3 [{a b}]}]"},
		{join(), catalog{"in": 8, "table": 2, "keyed": 2}, "{3 Internal topics are missing: log}"},
		{join(), catalog{"in": 8, "table": 2, "keyed": 2, "log": 2}, "<nil> [] [{0 8 false} {1 2 true}]"},
		{join(), catalog{"in": 8, "table": 3, "log": 2}, "log has different number of partitions: expected 3, found 2} []"},
		{join(), catalog{"in": MaxTasks, "table": 1}, "{2 The topology has 100001 tasks"},
		{fixed, catalog{"in": 8, "table": 2}, "{2 Number of partitions [5] of repartition topic [keyed]"},
		{joined, catalog{"in": 8, "table": 2}, "same number of partitions: [{in=8, table=2}]"},
	} {
		got := c.topology.Configure(c.topics.partitions)
		if text := fmt.Sprint(got.Status, got.Create, got.Subtopologies); !strings.Contains(text, c.want) {
			t.Errorf("with %v: got %s, want %s", c.topics, text, c.want)
		}
	}
}

// randomTopology returns a graph that may have cycles, and topics with several writers or none.
func randomTopology(r *rand.Rand) (*Topology, catalog) {
	t, topics := &Topology{Subtopologies: make([]Subtopology, 1+r.IntN(16))}, catalog{}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		s.ID = strconv.Itoa(i)
		s.StateChangelogTopics = []InternalTopic{{Name: "log" + s.ID}}[:r.IntN(2)]
		if r.IntN(2) == 0 {
			s.SourceTopics, topics["in"+s.ID] = []string{"in" + s.ID}, 1+r.Int32N(9)
		}
		group := CopartitionGroup{SourceTopics: make([]int16, len(s.SourceTopics))}
		for j := range int16(1 + r.IntN(2)) {
			topic := InternalTopic{Name: fmt.Sprint("keyed", i, "-", j), Partitions: max(r.Int32N(90)-85, 0)}
			s.RepartitionSourceTopics = append(s.RepartitionSourceTopics, topic)
			group.RepartitionSourceTopics = append(group.RepartitionSourceTopics, j)
			for range min(r.IntN(50), 1+r.IntN(2)) {
				writer := &t.Subtopologies[r.IntN(len(t.Subtopologies))]
				writer.RepartitionSinkTopics = append(writer.RepartitionSinkTopics, topic.Name)
			}
		}
		s.CopartitionGroups = []CopartitionGroup{group}[:r.IntN(2)]
	}
	return t, topics
}

// countsByRounds is repartitionCounts with every visit.
func countsByRounds(t *Topology, topics catalog) map[string]int32 {
	counts := t.fixedCounts()
	for _, s := range slices.Repeat(t.inKafkaOrder(), len(t.Subtopologies)) {
		largest := int32(0)
		for _, name := range s.Inputs() {
			largest = max(largest, topics[name], counts[name])
		}
		for _, sink := range s.RepartitionSinkTopics {
			if counts[sink] == 0 && largest > 0 {
				counts[sink] = largest
			}
		}
	}
	return counts
}

func TestCreatingTheMissingTopicsMakesATopologyReady(t *testing.T) {
	ready := 0
	for seed := range uint64(1000) {
		topology, topics := randomTopology(rand.New(rand.NewPCG(seed, 0)))
		if got, want := topology.repartitionCounts(topics.partitions), countsByRounds(topology, topics); !maps.Equal(got, want) {
			t.Fatalf("seed %d: got %v, want %v", seed, got, want)
		}
		before := topology.Configure(topics.partitions)
		if before.Status.Code != MissingInternalTopics {
			continue
		}
		var after *Configured
		for _, topic := range before.Create {
			topics[topic.Name] = topic.Partitions
			if after = topology.Configure(topics.partitions); !slices.Equal(after.Subtopologies, before.Subtopologies) {
				t.Fatalf("seed %d: creating %v changed the tasks: %v", seed, topic, after.Status)
			}
		}
		if ready++; after.Status != nil || topology.Validate() != nil {
			t.Fatalf("seed %d: %v, %v", seed, after.Status, topology.Validate())
		}
	}
	if ready < 300 {
		t.Errorf("only %d topologies became ready", ready)
	}
}

func TestLongestChain(t *testing.T) {
	chain := &Topology{Subtopologies: []Subtopology{{ID: "0", SourceTopics: []string{"in"}}}}
	for i := 1; i < maxSubtopologies; i++ {
		id := strconv.Itoa(i)
		chain.Subtopologies[i-1].RepartitionSinkTopics = []string{id}
		chain.Subtopologies = append(chain.Subtopologies, Subtopology{ID: id, RepartitionSourceTopics: []InternalTopic{{Name: id}}})
	}
	c := chain.Configure(catalog{"in": 2}.partitions)
	if chain.Validate() != nil || c.Partitions["9999"] != 2 || !strings.HasSuffix(c.Status.Detail, " and 9996 additional topics") {
		t.Errorf("got %v, %v", chain.Validate(), c.Status)
	}
}
