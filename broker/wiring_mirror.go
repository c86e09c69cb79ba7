package broker

import (
	"context"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/mirror/fetcher"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/replication/replica"
)

// mirrorParts holds what copies topics from other clusters.
type mirrorParts struct {
	sources  *link.Sources
	report   link.Reporter
	fetchers *fetcher.Manager // which serve starts
}

// startMirror builds the parts of a mirror. They do nothing until a link exists.
func (b *Broker) startMirror(ctx context.Context, s *services) error {
	s.mirror.sources = link.NewSources(b.store.Tree, b.settings.Current)
	b.onStop(s.mirror.sources.Close)
	s.mirror.fetchers = b.newMirrorFetchers(s)
	s.mirror.report = s.mirror.fetchers.Report
	testhook.Visit(ctx, &s.mirror.fetchers)
	return nil
}

func (b *Broker) newMirrorFetchers(s *services) *fetcher.Manager {
	fetchers := fetcher.New(fetcher.Config{
		Catalog:    b.replicas.Catalog(),
		Source:     s.mirror.sources.Get,
		Dial:       (*link.Source).Dial,
		Sync:       func(ctx context.Context) error { return metatree.Sync(ctx, b.store.Tree) },
		ReadConfig: b.store.Controller.TopicConfig,
		Admit: func(p *replica.Partition, size int) error {
			if stop := s.storage.disks.Admit(p, size); stop != nil {
				return stop.Err()
			}
			return nil
		},
		NoteAppend: s.storage.diskAlarm.NoteAppend,
		StartsMoved: func() error {
			defer b.maintenance.CheckRetention()
			return b.store.Dirs.CheckpointStarts()
		},
		Memory: 4 * int64(b.conf.Replication.FetchResponseMaxBytes), // which follows the memory limit
		Logger: b.logger,
	})
	b.replicas.Observe(fetchers.Observer())
	b.onStop(fetchers.Stop)
	return fetchers
}
