package redundancy

import (
	"fmt"
	"slices"
	"strings"

	"gregor/broker/internal/core/prose"
	"gregor/internal/config/systemtopic"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

// maxNamed is how many topics a problem names.
const maxNamed = 10

// Problems returns at most one problem for the quorum, and one for each remedy that partitions need.
func (s *Survey) Problems() []problem.Problem {
	all := s.quorumProblems()
	for _, f := range s.findings {
		if f.kind == problem.DependsOnRack {
			all = append(all, s.rackProblem(f))
		} else {
			all = append(all, s.nodeProblem(f))
		}
	}
	return all
}

func (s *Survey) quorumProblems() []problem.Problem {
	p := problem.Problem{Fix: "let all nodes run and catch up; the cluster then chooses its voters by itself"}
	switch rack, lost := s.racks.Fullest(s.voters); {
	case s.nodes < 2 || len(s.voters) == 0:
		return nil
	case len(s.voters) < 3:
		p.Kind = problem.DependsOnNode
		p.Cause = "the loss of one node would stop the quorum, which has only " + prose.Count(len(s.voters), "voter")
		if s.nodes < 3 {
			p.Fix = "add a third node"
		}
	case s.racks.Len() > 1 && 2*lost >= len(s.voters):
		p.Kind = problem.DependsOnRack
		p.Cause = fmt.Sprintf("the loss of rack %s would stop the quorum, because it has %d of the %d voters",
			rack, lost, len(s.voters))
		if s.racks.Len() < 3 {
			p.Fix = "add a node in a third rack"
		}
	default:
		return nil
	}
	return []problem.Problem{p}
}

func (s *Survey) nodeProblem(f *finding) problem.Problem {
	p := problem.Problem{Kind: f.kind, Detail: f.names(), Fix: "add replicas"}
	p.Cause = "the loss of one node would stop writes to " + prose.Count(f.partitions, "partition")
	if f.replicas > s.nodes {
		p.Fix = fmt.Sprintf("add %s and then replicas", prose.Count(f.replicas-s.nodes, "node"))
	}
	if f.minISR == 0 {
		p.Cause += " with only one replica"
	} else {
		p.Cause += fmt.Sprintf(" whose min.insync.replicas needs all %d replicas", f.minISR+1)
		p = p.WithFix("accept fewer copies of a write with %s, or %s",
			advice.Command("config set", "min.insync.replicas="+fmt.Sprint(f.minISR), "--topic", "TOPIC"), p.Fix)
	}
	return f.withReplicasCommand(p)
}

func (s *Survey) rackProblem(f *finding) problem.Problem {
	p := problem.Problem{Kind: f.kind, Detail: f.names()}
	p.Cause = fmt.Sprintf("the loss of rack %s would stop writes to %s with too few replicas in other racks",
		strings.Join(f.racks, " or "), prose.Count(f.partitions, "partition"))
	switch {
	case f.replicas == 0:
		p.Fix = "spread the replicas"
	case f.replicas > s.nodes:
		p.Fix = "add a node in a new rack, and then spread the replicas"
	default:
		p.Fix = "add replicas"
		return f.withReplicasCommand(p)
	}
	p.Command = advice.Command("cluster balance")
	return p
}

func (f *finding) named() []string { return f.topics[:min(len(f.topics), maxNamed)] }

// withReplicasCommand never gives the command without topics, which would also lower the factor of other topics.
func (f *finding) withReplicasCommand(p problem.Problem) problem.Problem {
	if len(f.topics) == 0 {
		return p.WithFix("%s with %s", p.Advice.For(p.Fix), advice.Command("topic replicas", f.replicas, "TOPIC"))
	}
	args := []any{f.replicas}
	for _, topic := range f.named() {
		args = append(args, advice.Operand(topic))
	}
	p.Command = advice.Command("topic replicas", args...)
	return p
}

func (f *finding) names() string {
	if len(f.topics) == 0 {
		return ""
	}
	names := slices.Clone(f.named())
	for i, name := range names {
		if t := systemtopic.Named(name); t != nil {
			names[i] += " (" + t.Holds + ")"
		}
	}
	text := "this affects " + strings.Join(names, ", ")
	if more := len(f.topics) - len(names); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
