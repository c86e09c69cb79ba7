package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/client/topology"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

// askProblems returns what the running brokers report about themselves.
func askProblems(ctx context.Context, s *admin.Session, c *topology.Cluster) []problem.Problem {
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	var requests sync.WaitGroup
	answers := make([][]problem.Problem, len(c.Brokers))
	for i, b := range c.Brokers {
		if b.State == topology.Up {
			requests.Go(func() { answers[i] = question.Problems(ctx, s.Client.Broker(int(b.ID)), fmt.Sprint("broker ", b.ID)) })
		}
	}
	requests.Wait()
	return slices.Concat(answers...)
}

// askAbsent returns what the bootstrap servers that are not up report about themselves. An overloaded broker may have
// lost its registration, and cannot get it back while the quorum has no leader.
func askAbsent(ctx context.Context, s *admin.Session, c *topology.Cluster) []problem.Problem {
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	var requests sync.WaitGroup
	seeds := s.Client.SeedBrokers()
	answers := make([][]problem.Problem, len(seeds))
	for i, seed := range seeds {
		requests.Go(func() { answers[i] = question.Problems(ctx, seed, "a bootstrap server") })
	}
	requests.Wait()
	return problem.Join(answers...).Where(func(p problem.Problem) bool {
		asked := func(b topology.Broker) bool { return b.State == topology.Up && p.Subject == problem.Broker(b.ID) }
		return p.Subject.Type == problem.BrokerType && !slices.ContainsFunc(c.Brokers, asked)
	})
}

// viewOf returns the brokers of c, without its partitions.
func viewOf(c *topology.Cluster) *problem.Cluster {
	view := &problem.Cluster{NoController: c.Controller < 0}
	for _, b := range c.Brokers {
		n := view.Node(b.ID)
		n.Registered = b.State != topology.Down
		if b.State == topology.Unreachable {
			n.Silence = "at " + *b.Address
		}
	}
	return view
}

// notUpError says what to do about a broker that is down or unreachable.
func notUpError(c *topology.Cluster, b topology.Broker) error {
	view := viewOf(c)
	for _, p := range c.Partitions {
		view.Add(problem.Partition{Replicas: p.Replicas, Leader: p.Leader})
	}
	return advice.Errorf("%s", view.Absence(b.ID))
}

// judge sets the verdict. Every problem that the metadata shows counts against it.
func (st *status) judge(reported []problem.Problem) {
	derived, own := st.view.Problems(), problem.Join(reported)
	st.List = problem.Join(derived, own)
	v := own.Verdict(problem.ClusterStatus)
	st.verdict = v
	st.verdict.Failures = slices.Concat(derived, v.Failures)
	st.Problems = append([]string{}, st.verdict.Failures.Texts()...)
	st.Warnings, st.Notes = append(st.Warnings, v.Warnings.Texts()...), append(st.Notes, v.Notes.Texts()...)
	switch {
	case derived.Unavailable():
		st.Verdict = unavailable
	case len(st.Problems) > 0:
		st.Verdict = degraded
	case st.List.Verdict(problem.ClusterStatus).Impairment != "":
		st.Verdict = impaired
	default:
		st.Verdict = healthy
	}
}
