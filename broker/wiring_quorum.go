package broker

import (
	"context"
	"errors"
	"time"

	"gregor/broker/internal/quorum"
	"gregor/broker/internal/quorum/link"
	"gregor/log/logdir"
)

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

// joinQuorum implements bootstrap.JoinQuorum.
func (b *Broker) joinQuorum(ctx context.Context) (*quorum.Node, error) {
	b.starting("looking for the other nodes")
	return b.quorum, b.quorum.Start(ctx, b.server)
}

// stopWithQuorum ends the broker's service with its node, because it would serve metadata that no longer changes.
func (b *Broker) stopWithQuorum() {
	switch broken, cause := b.quorum.AwaitEnd(); {
	case broken:
		b.halt(cause)
	case cause != nil:
		b.logger.Error("stopping, because this node has left the quorum", "error", cause)
		b.stopNow()
		b.finish()
	}
}

// halt closes everything but the health checks, which report the cause until Shutdown.
func (b *Broker) halt(cause error) {
	b.logger.Error("this node serves nothing, because its copy of the metadata has failed; repair the cause and restart "+
		"it, or start it on an empty directory", "dir", b.DataDir(), "error", cause)
	if b.monitor != nil {
		b.monitor.Fail(cause.Error())
	}
	b.stopNow()
}

// stopNow skips the controlled shutdown, which needs the metadata. The others move the leaders once the port is closed.
func (b *Broker) stopNow() {
	now, cancel := context.WithCancel(context.Background())
	cancel()
	if err := b.stopServing(now, (*logdir.Set).Close); err != nil && !errors.Is(err, context.Canceled) {
		b.logger.Error("the stop was not clean", "error", err)
	}
}

// startingUntil returns by when the controller should have told this broker who leads. It matters only on the built-in
// quorum, where the requests that have waited for the start are all served before that.
func (b *Broker) startingUntil() time.Time {
	if b.quorum == nil {
		return time.Time{}
	}
	return time.Now().Add(3 * time.Second)
}
