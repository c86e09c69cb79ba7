package cluster

import (
	"context"
	"slices"
	"sync"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/cmd/gregor/internal/client/topology"
)

// askProblems returns what the running brokers report about themselves.
func askProblems(ctx context.Context, s *admin.Session, c *topology.Cluster) []question.Problem {
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	var requests sync.WaitGroup
	answers := make([][]question.Problem, len(c.Brokers))
	for i, b := range c.Brokers {
		if b.State == topology.Up {
			requests.Go(func() { answers[i] = question.Problems(ctx, s.Client.Broker(int(b.ID))) })
		}
	}
	requests.Wait()
	return slices.Concat(answers...)
}

// addReported adds the brokers' own problems to a status that has been judged. Several brokers may report the same.
func (st *status) addReported(problems []question.Problem) {
	for _, p := range problems {
		list := &st.Warnings
		if p.Fails || p.DataMissing() {
			list = &st.Problems
		}
		if !slices.Contains(*list, p.Text) {
			*list = append(*list, p.Text)
		}
	}
	if st.Verdict == healthy && len(st.Problems) > 0 {
		st.Verdict = degraded
	}
}
