package redundancy

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gregor/internal/problem"
	"gregor/internal/protocol/placement"
	"gregor/internal/testkit/seedtest"
)

// nodesIn takes the rack of each node as a letter, or - for none.
func nodesIn(racks string) (nodes []placement.Broker) {
	for id, letter := range racks {
		nodes = append(nodes, placement.Broker{ID: int32(id), Rack: strings.Trim(string(letter), "-")})
	}
	return nodes
}

func TestProblems(t *testing.T) {
	ids := []int32{0, 1, 2, 3}
	for _, c := range []struct {
		racks                    string
		voters, replicas, minISR int
		kind                     problem.Kind
		text                     string
	}{
		{"a", 1, 1, 2, problem.Kind{}, ""},
		{"---", 3, 3, 2, problem.Kind{}, ""},
		{"aaa", 3, 3, 2, problem.Kind{}, ""},
		{"aab-", 3, 3, 2, problem.Kind{}, ""},
		{"ab", 0, 2, 1, problem.Kind{}, ""},
		{"abc", 3, 2, 2, problem.NoSpareReplica, "or add replicas: gregor topic replicas 3 t"},
		{"---", 3, 3, 3, problem.NoSpareReplica, "min.insync.replicas=2 --topic TOPIC, or add 1 node"},
		{"---", 3, 1, 2, problem.DependsOnNode, "only one replica"},
		{"--", 0, 2, 2, problem.DependsOnNode, "add 1 node"},
		{"--", 2, 2, 1, problem.DependsOnNode, "add a third node"},
		{"aab", 3, 3, 1, problem.DependsOnRack, "2 of the 3 voters; add a node in a third rack"},
		{"aabc", 3, 4, 2, problem.DependsOnRack, "by itself"},
		{"aabc", 0, 3, 2, problem.DependsOnRack, "; spread the replicas: gregor cluster balance"},
		{"aabb", 0, 3, 2, problem.DependsOnRack, "gregor topic replicas 4 t"},
		{"aaab", 0, 3, 2, problem.DependsOnRack, "add a node in a new rack"},
	} {
		s := New(nodesIn(c.racks), ids[:c.voters])
		s.Add(problem.Partition{Topic: "t", Replicas: ids[:c.replicas]}, c.minISR)
		got := s.Problems()
		if len(got) != min(len(c.text), 1) || len(got) == 1 && (got[0].Kind != c.kind || !strings.Contains(got[0].String(), c.text)) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestManyTopicsAreOneProblem(t *testing.T) {
	s := New(nodesIn("---"), nil)
	for i := range 100 {
		s.Add(problem.Partition{Topic: fmt.Sprint("orders", i/2), Hidden: i < 2, Replicas: []int32{0, 1}}, 2)
	}
	got := fmt.Sprint(s.Problems())
	if !strings.Contains(got, "100 partitions") || !strings.Contains(got, "orders10 and 39 more") || strings.Contains(got, "orders0") {
		t.Error(got)
	}
	s.HideNames()
	if got := fmt.Sprint(s.Problems()); strings.Contains(got, "orders") || !strings.Contains(got, "replicas 3 TOPIC") {
		t.Error(got)
	}
}

func TestAdviceLeadsToAPlacementThatSurvives(t *testing.T) {
	for seed := range seedtest.Range(t, 1000) {
		random := rand.New(rand.NewPCG(seed, 0))
		racks, minISR := "ab", 1+random.IntN(3)
		for range random.IntN(6) {
			racks += string("aabc"[random.IntN(4)])
		}
		var replicas []int32
		for _, id := range random.Perm(len(racks))[:1+random.IntN(len(racks))] {
			replicas = append(replicas, int32(id))
		}
		for step := 0; ; step++ {
			s := New(nodesIn(racks), nil)
			s.Add(problem.Partition{Topic: "t", Replicas: replicas}, minISR)
			found := s.Problems()
			stops := strings.ContainsFunc(racks, func(lost rune) bool {
				left := slices.DeleteFunc(slices.Clone(replicas), func(id int32) bool { return rune(racks[id]) == lost })
				return len(left) < min(minISR, len(replicas))
			})
			if stops != (len(found) > 0) || step > 5 {
				t.Fatalf("seed %d, step %d: %v in %s with min ISR %d: %q", seed, step, replicas, racks, minISR, found)
			}
			if !stops {
				break
			}
			racks, replicas = follow(found[0], racks, replicas)
		}
	}
}

func follow(advice problem.Problem, racks string, replicas []int32) (string, []int32) {
	if strings.Contains(advice.Fix, " node") {
		racks += string(rune('d' + len(racks)))
	}
	partitions := []placement.Partition{{Replicas: replicas}}
	moves := placement.Balance(nodesIn(racks), partitions)
	var factor int
	if _, err := fmt.Sscanf(string(advice.Command), "gregor topic replicas %d t", &factor); err == nil {
		moves, _ = placement.Resize(nodesIn(racks), partitions, factor, func(string) bool { return true })
	}
	if len(moves) > 0 {
		replicas = moves[0].To
	}
	return racks, replicas
}
