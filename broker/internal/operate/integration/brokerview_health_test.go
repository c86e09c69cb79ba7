package integration_test

import (
	"encoding/json"
	"slices"
	"testing"

	"gregor/broker/internal/core/health"
	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

func clusterProblems(c *kafkatest.Client, scope problem.Scope) (problems problem.List) {
	body, err := json.Marshal(scope)
	brokertest.Must(c.T, err)
	resp := kafkatest.Do[*protocol.QuestionResponse](c, 0, &protocol.QuestionRequest{Name: "brokers.health", Body: body})
	brokertest.Must(c.T, json.Unmarshal(resp.Body, &problems))
	return problems
}

// sampledKinds is like kinds, for the list that a broker has after its next sample.
func sampledKinds(b *brokertest.Broker) string {
	reporter := brokertest.Part[*brokerview.Reporter](b)
	brokertest.Must(b.T, reporter.Sample(b.T.Context()))
	var s brokerview.Summary
	for _, p := range reporter.Problems() {
		s.Warnings = append(s.Warnings, brokerview.Warning{Kind: p.Kind.Name})
	}
	return kinds(s)
}

// awaitProblem waits until b reports a problem of the cluster, as gregor health asks for them.
func awaitProblem(t testing.TB, b *brokertest.Broker, kind string, fails bool) {
	t.Helper()
	c := b.Dial()
	waittest.For(t, func() bool {
		problems := clusterProblems(c, problem.Scope{All: true})
		return slices.ContainsFunc(problems, func(p problem.Problem) bool { return p.Kind.Name == kind && p.Fails == fails })
	})
}

func TestHealthCoversTheOtherBrokers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3)
		brokertest.Part[*health.Checks](c.Brokers[1]).Add(func() []problem.Problem {
			return []problem.Problem{{Kind: problem.Kind{Name: "own_trouble"}, Fails: true, Cause: "broker 1 is in trouble"}}
		})
		awaitProblem(t, c.Brokers[1], "own_trouble", true)
		awaitProblem(t, c.Brokers[0], "own_trouble", false)

		c.CreateTopic("orders", []int32{1, 2}, "min.insync.replicas", "2")
		c.WaitForISR("orders", 0, 1, 2)
		c.Brokers[2].Stop()
		awaitProblem(t, c.Brokers[0], "under_min_isr_partitions", true)
	})
}
