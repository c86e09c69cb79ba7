package broker

import (
	"context"
	"time"

	"gregor/broker/internal/quorum"
	"gregor/broker/internal/quorum/admin"
	"gregor/broker/internal/quorum/link"
	"gregor/broker/internal/quorum/roster"
	"gregor/broker/internal/tiered/owner"
	"gregor/internal/problem"
)

func (b *instance) newQuorum(s *services) *quorum.Node {
	return quorum.New(quorum.Config{
		Gate: link.GateConfig{
			Router:    b.router,
			Quotas:    b.quotas,
			Listeners: b.listeners,
			Settings:  b.settings,
			Audit:     b.audit,
			Logger:    b.logger,
			Now:       b.now,
		},
		FS:           b.fs,
		Logger:       b.loggers.Logger(logOfController),
		Separating:   owner.Suspend,
		CheckNew:     func(ctx context.Context) error { return b.checkBucketVacant(ctx, s) },
		Progress:     b.reportProgress,
		CheckSecrets: checkSecretsEncrypted,
		TestHook:     b.testHook,
	})
}

// joinQuorum implements bootstrap.JoinQuorum.
func (b *instance) joinQuorum(ctx context.Context) (*quorum.Node, error) {
	b.reportProgress("looking for the other nodes")
	if err := b.quorum.Start(ctx, b.server); err != nil {
		return nil, err
	}
	return b.quorum, nil
}

// startQuorumAdmin serves the requests that describe and change the built-in quorum, and adds its health check.
func (b *instance) startQuorumAdmin(context.Context, *services) error {
	if !b.conf.InCluster() {
		b.router.Add(admin.SingleBrokerRoute(b.store.NodeID, b.now))
	}
	if b.quorum == nil {
		return nil
	}
	handlers := &admin.Handlers{
		Roster:   b.quorum.Roster,
		Cluster:  b.cluster,
		Listener: b.conf.InterBrokerListener,
		Logger:   b.logger,
		Now:      b.now,
	}
	b.router.Add(handlers.Routes()...)
	b.checks.Add(func() (problems []problem.Problem) {
		for _, text := range b.quorum.Diverged() {
			problems = append(problems, problem.Problem{Kind: problem.MetadataDiverged, Fails: true, Cause: text})
		}
		return problems
	})
	return nil
}

// quorumStatus returns the source of the metrics and the console, or nil without the built-in quorum.
func (b *instance) quorumStatus() func() roster.Status {
	if b.quorum == nil {
		return nil
	}
	return b.quorum.Roster.Local
}

// startingUntil returns by when the controller should have told this broker who leads. It matters only on the built-in
// quorum, where the requests that have waited for the start are all served before that.
func (b *instance) startingUntil() time.Time {
	if b.quorum == nil {
		return time.Time{}
	}
	return time.Now().Add(3 * time.Second)
}
