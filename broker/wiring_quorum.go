package broker

import (
	"context"
	"time"

	"gregor/broker/internal/quorum"
	"gregor/broker/internal/quorum/link"
)

// failureStopLimit bounds the clean stop of a node that has lost its place in the quorum.
const failureStopLimit = 5 * time.Second

// newQuorum returns nil unless the metadata is in the built-in quorum.
func (b *Broker) newQuorum() *quorum.Node {
	if !b.conf.InQuorum() {
		return nil
	}
	return quorum.New(quorum.Config{
		Gate: link.GateConfig{
			Router: b.router, Quotas: b.quotas, Listeners: b.listeners, Settings: b.settings, Audit: b.audit,
			Logger: b.logger, Now: b.now,
		},
		FS:       b.fs,
		Logger:   b.levels.Logger(logOfController),
		Progress: b.starting,
	})
}

// openQuorum joins the quorum and returns whom the log directories must belong to.
func (b *Broker) openQuorum(ctx context.Context) (clusterID string, nodeID int32, err error) {
	b.starting("looking for the other nodes")
	if err := b.quorum.Start(ctx, b.server); err != nil {
		return "", -1, err
	}
	b.tree, b.metadataDir = b.quorum.Node, b.quorum.Dir
	return b.quorum.Identity.Quorum.Cluster, b.quorum.Identity.Self.Node, nil
}

// stopWithQuorum stops the broker if its node fails. It would serve clients from metadata that no longer changes.
func (b *Broker) stopWithQuorum() {
	cause := b.quorum.AwaitFailure()
	if cause == nil {
		return
	}
	b.logger.Error("stopping, because this node has left the quorum", "error", cause)
	ctx, cancel := context.WithTimeout(context.Background(), failureStopLimit)
	defer cancel()
	if err := b.Shutdown(ctx); err != nil {
		b.logger.Error("the stop was not clean", "error", err)
	}
}
