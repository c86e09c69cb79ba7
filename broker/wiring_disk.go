package broker

import (
	"context"

	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/storage/diskspace"
	"gregor/broker/internal/storage/logdirapi"
)

// serveDisks starts the guard of the disk watermarks, and serves the requests about log directories.
func (b *Broker) serveDisks(ctx context.Context) *diskspace.Guard {
	guard := diskspace.New(diskspace.Config{
		FS:          b.fs,
		Dirs:        b.conf.LogDirs,
		Catalog:     b.replicas.Catalog(),
		Maintenance: b.maintenance,
		Settings:    b.settings.Current,
		Logger:      b.logger,
	})
	b.settings.OnChange(guard.Wake)
	guard.Start()
	b.stops = append(b.stops, guard.Stop)
	b.router.Add(logdirapi.Routes(b.store.Dirs, b.conf.LogDirs, b.replicas.Catalog(), b.settings.Cordoned, guard, b.logger)...)
	testhook.Visit(ctx, &guard)
	return guard
}
