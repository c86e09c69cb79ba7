package broker

import (
	"context"

	"gregor/broker/internal/conversion"
	"gregor/broker/internal/fetch"
	"gregor/broker/internal/logoffsets"
	"gregor/broker/internal/maintenance"
	"gregor/broker/internal/replica"
	"gregor/broker/internal/testhook"
)

// recordsParts are the parts of a Broker that write, read and maintain logs.
type recordsParts struct {
	maintenance *maintenance.Manager
	conversions *conversion.Counter
}

func (b *Broker) newRecords() {
	b.conversions = conversion.NewCounter(b.logger)
	b.maintenance = maintenance.New(b.catalog, b.settings, b.logger, b.now)
	b.replicas.Observe(replica.Observer{
		TopicAdded:    func(*replica.Topic, bool) { b.maintenance.TopicsChanged() },
		ConfigChanged: func(*replica.Topic) { b.maintenance.ConfigChanged() },
	})
}

func (b *Broker) startRecords(ctx context.Context) {
	b.router.Add(fetch.New(b.catalog, b.quotas, b.conversions, b.conf).Routes()...)
	b.router.Add(logoffsets.New(b.catalog, b.dir, b.maintenance.CheckRetention, b.logger).Routes()...)
}

func (b *Broker) startMaintenance(ctx context.Context) {
	testhook.Visit(ctx, &b.maintenance)
	b.maintenance.Start(b.dir)
}

func (b *Broker) stopMaintenance() { b.maintenance.Stop() }
