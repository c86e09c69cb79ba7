package redundancy

import (
	"slices"

	"gregor/internal/problem"
	"gregor/internal/protocol/placement"
)

// Survey collects the partitions of one cluster that would not survive a failure.
type Survey struct {
	nodes    int
	racks    placement.Racks
	voters   []int32
	findings []*finding
}

// remedy is what a partition lacks. Partitions with the same remedy are reported together.
type remedy struct {
	kind problem.Kind
	// replicas is the replication factor that would do. It is 0 if the replicas only have to be spread.
	replicas int
	// minISR is a lower min.insync.replicas that would do instead, or 0.
	minISR int
}

type finding struct {
	remedy
	partitions int
	topics     []string // those that may be named
	racks      []string
}

// New starts a survey. The nodes include those that are down, with an empty rack if it is unknown; racks are then not
// judged. There are no voters without the built-in quorum.
func New(nodes []placement.Broker, voters []int32) *Survey {
	return &Survey{nodes: len(nodes), racks: placement.RacksOf(nodes), voters: voters}
}

// Add judges a partition, given the min.insync.replicas of its topic. The partitions of a topic are added in a row.
func (s *Survey) Add(p problem.Partition, minISR int) {
	factor := len(p.Replicas)
	if s.nodes < 2 || factor == 0 {
		return
	}
	if factor <= minISR {
		s.record(p, s.nodeRemedy(factor, minISR))
		return
	}
	if s.racks.Len() < 2 { // nobody expects a cluster to survive its only rack
		return
	}
	if rack, lost := s.racks.Fullest(p.Replicas); factor-lost < minISR {
		f := s.record(p, s.rackRemedy(factor, minISR))
		if i, found := slices.BinarySearch(f.racks, rack); !found {
			f.racks = slices.Insert(f.racks, i, rack)
		}
	}
}

// nodeRemedy uses the strict kind only where the operator has reason to expect that a node can stop. One replica or two
// nodes are a choice, which must not hold up every restart.
func (s *Survey) nodeRemedy(factor, minISR int) remedy {
	r := remedy{kind: problem.DependsOnNode, replicas: max(minISR+1, min(s.nodes, 3)), minISR: factor - 1}
	if factor > 1 && s.nodes > 2 {
		r.kind = problem.NoSpareReplica
	}
	return r
}

// rackRemedy asks for more replicas than there are nodes if no placement on the present racks would do.
func (s *Survey) rackRemedy(factor, minISR int) remedy {
	if s.nodes-s.racks.Largest() < minISR {
		return remedy{kind: problem.DependsOnRack, replicas: s.nodes + 1}
	}
	r := remedy{kind: problem.DependsOnRack}
	for n := factor; n < s.nodes && n-s.racks.EvenShare(n) < minISR; n++ {
		r.replicas = n + 1
	}
	return r
}

func (s *Survey) record(p problem.Partition, r remedy) *finding {
	i := slices.IndexFunc(s.findings, func(f *finding) bool { return f.remedy == r })
	if i < 0 {
		i = len(s.findings)
		s.findings = append(s.findings, &finding{remedy: r})
	}
	f := s.findings[i]
	f.partitions++
	if !p.Hidden && (len(f.topics) == 0 || f.topics[len(f.topics)-1] != p.Topic) {
		f.topics = append(f.topics, p.Topic)
	}
	return f
}

// HideNames makes all partitions that were added count as hidden.
func (s *Survey) HideNames() {
	for _, f := range s.findings {
		f.topics = nil
	}
}
