package protocol

import "gregor/internal/problem"

// CheckReplicated asks a broker what /health/replicated says on every running broker, or with Local only on itself.
const CheckReplicated = Question[problem.Scope, Replicated]("health.replicated")

// Replicated says whether the next broker may stop.
type Replicated struct {
	// Reasons has one for each broker on which the check fails.
	Reasons []string `json:"reasons"`
	// Incomplete means that a broker runs Apache Kafka, which cannot answer.
	Incomplete bool `json:"incomplete"`
}
