package broker

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/fetchsession"
	"gregor/broker/internal/api"
	"gregor/broker/internal/conversion"
	"gregor/broker/internal/loglimit"
	"gregor/log/batch"
)

// recordsParts are the parts of a Broker that write, read and maintain logs.
type recordsParts struct {
	checkers       sync.Pool // of *batch.Checker
	converters     sync.Pool // of *batch.Converter
	sessions       *fetchsession.Cache
	retentionAlarm loglimit.Limiter // segments that cannot be deleted
	cleaner        *cleaner
	// downgrades are what conversions for old consumers work with.
	downgrades  sync.Pool // of *downgrade
	conversions conversions
	ticks       sync.WaitGroup
	retick      chan struct{} // capacity 1
	retainNow   chan struct{} // capacity 1
	stopping    chan struct{} // ends the ticker and the retention
}

func (b *Broker) newRecords() {
	b.checkers.New = func() any { return new(batch.Checker) }
	b.converters.New = func() any { return new(batch.Converter) }
	b.conversions = conversions{conversion.NewCounter(b.logger)}
	b.downgrades.New = func() any { return new(downgrade) }
	b.cleaner = newCleaner(b)
	b.sessions = fetchsession.New(int(b.conf.FetchSessionSlots))
	b.retick = make(chan struct{}, 1)
	b.retainNow = make(chan struct{}, 1)
	b.stopping = make(chan struct{})
}

func (b *Broker) startRecords(ctx context.Context) {
	b.router.Add([]api.Route{
		{Key: kmsg.Produce, MaxVersion: 13, Handle: b.handleProduce},
		{Key: kmsg.Fetch, MaxVersion: 18, Handle: b.handleFetch},
		{Key: kmsg.ListOffsets, MaxVersion: 11, Handle: b.handleListOffsets},
		{Key: kmsg.DeleteRecords, MaxVersion: 2, Handle: b.handleDeleteRecords},
		{Key: kmsg.OffsetForLeaderEpoch, MaxVersion: 4, Handle: api.Respond(b.handleOffsetForLeaderEpoch)},
		{Key: kmsg.DescribeProducers, MaxVersion: 0, Handle: api.Respond(b.handleDescribeProducers)},
	}...)
}

func (b *Broker) startMaintenance(ctx context.Context) {
	if b.conf.Cleaner.Enable {
		b.ticks.Add(1)
		go b.cleaner.run()
	}
	b.ticks.Add(2)
	go b.runTicks()
	go b.runRetention()
}

func (b *Broker) stopMaintenance() {
	close(b.stopping)
	b.ticks.Wait()
}
