package broker

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/conversion"
	"gregor/broker/internal/fetch"
	"gregor/broker/internal/logoffsets"
	"gregor/broker/internal/maintenance"
	"gregor/broker/internal/testhook"
	"gregor/log/batch"
)

// recordsParts are the parts of a Broker that write, read and maintain logs.
type recordsParts struct {
	checkers    sync.Pool // of *batch.Checker
	converters  sync.Pool // of *batch.Converter
	cleaner     cleanerBridge
	maintenance *maintenance.Manager
	// downgrades are what conversions for old consumers work with.
	downgrades  sync.Pool // of *downgrade
	conversions conversions
}

func (b *Broker) newRecords() {
	b.checkers.New = func() any { return new(batch.Checker) }
	b.converters.New = func() any { return new(batch.Converter) }
	b.conversions = conversions{conversion.NewCounter(b.logger)}
	b.downgrades.New = func() any { return new(downgrade) }
	b.maintenance = maintenance.New(b.catalog, b.settings, b.logger, b.now)
	b.cleaner = cleanerBridge{b.maintenance}
}

func (b *Broker) startRecords(ctx context.Context) {
	b.router.Add([]api.Route{
		{Key: kmsg.Produce, MaxVersion: 13, Handle: b.handleProduce},
	}...)
	b.router.Add(fetch.New(b.catalog, b.quotas, b.conversions.Counter, b.conf).Routes()...)
	b.router.Add(logoffsets.New(b.catalog, b.dir, b.maintenance.CheckRetention, b.logger).Routes()...)
}

func (b *Broker) startMaintenance(ctx context.Context) {
	testhook.Visit(ctx, &b.maintenance)
	b.maintenance.Start(b.dir)
}

func (b *Broker) stopMaintenance() { b.maintenance.Stop() }
