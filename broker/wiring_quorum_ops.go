package broker

import (
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/quorum/admin"
	"gregor/broker/internal/quorum/roster"
)

// serveQuorumAdmin adds the requests that describe and change the built-in quorum, and its health check.
func (b *Broker) serveQuorumAdmin() {
	if b.quorum == nil {
		return
	}
	handlers := &admin.Handlers{
		Roster:   b.quorum.Roster,
		Cluster:  b.cluster,
		Listener: b.conf.InterBrokerListener,
		Logger:   b.logger,
		Now:      b.now,
	}
	b.router.Add(handlers.Routes()...)
	b.checks.Add(func() (problems []health.Problem) {
		for _, text := range b.quorum.Diverged() {
			problems = append(problems, health.Problem{Kind: "metadata_diverged", Fails: true, Text: text})
		}
		return problems
	})
}

// quorumStatus returns the source of the metrics and the console, or nil without the built-in quorum.
func (b *Broker) quorumStatus() func() roster.Status {
	if b.quorum == nil {
		return nil
	}
	return b.quorum.Roster.Local
}
