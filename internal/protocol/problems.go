package protocol

import "gregor/internal/problem"

const (
	// BrokerProblems asks for the problems of one broker that metadata does not show.
	BrokerProblems Question[problem.Scope, problem.List] = "brokers.problems"
	// ClusterProblems asks any broker for the problems of the whole cluster.
	ClusterProblems Question[problem.Scope, problem.List] = "brokers.health"
)
