package broker

import (
	"context"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/mirror/control"
	"gregor/broker/internal/mirror/fetcher"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/bucket"
	"gregor/internal/config"
)

// startMirror builds what copies topics from other clusters. It does nothing until a link exists.
func (b *instance) startMirror(ctx context.Context, s *services) error {
	keys := bucket.Keys(config.MirrorAWSCredentials.Of(b.conf))
	sources := link.NewSources(b.store.Tree, b.settings.Current, b.listeners.Hosts().Network, keys)
	b.onStop(sources.Close)
	s.linkSources = sources
	cluster := control.Config{
		Tree: b.store.Tree, Controller: b.store.Controller, Settings: b.settings.Current, Members: b.knownBrokers,
	}
	s.mirror = fetcher.New(fetcher.Config{
		Catalog:    b.replicas.Catalog(),
		Source:     sources.Get,
		Dial:       (*link.Source).Dial,
		Sync:       func(ctx context.Context) error { return metatree.Sync(ctx, b.store.Tree) },
		ReadConfig: b.store.Controller.TopicConfig,
		ReadPoint: func(ctx context.Context, name, topic string) (link.Point, error) {
			return link.ReadPoint(ctx, b.store.Tree, name, topic)
		},
		UsesPoints: cluster.UsesPoints,
		Truncate:   b.store.Dirs.Truncate,
		Admit: func(p *replica.Partition, size int) error {
			if stop := s.storage.disks.Admit(p, size); stop != nil {
				return stop.Err()
			}
			return nil
		},
		NoteAppend: s.storage.diskAlarm.NoteAppend,
		StartsMoved: func() error {
			defer b.maintenance.RepeatCheck()
			return b.store.Dirs.CheckpointStarts()
		},
		Memory: 4 * int64(b.conf.Replication.FetchResponseMaxBytes), // which follows the memory limit
		Logger: b.logger,
	})
	b.replicas.Observe(s.mirror.Observer())
	b.onStop(s.mirror.Stop)
	b.testHook.Visit(&s.mirror, &s.linkSources)
	return nil
}
