package broker

import (
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/archive/archiver"
)

// startArchiver must come before the start of retention, which would otherwise delete what is not archived.
func (b *Broker) startArchiver(s *services) {
	s.archiver = archiver.Start(archiver.Config{
		Catalog:        b.replicas.Catalog(),
		Settings:       b.conf,
		FS:             b.fs,
		Broker:         b.store.NodeID,
		CheckRetention: b.maintenance.CheckRetention,
		Logger:         b.logger,
		Now:            b.clock.Now,
		Earliest:       b.clock.Earliest,
	})
	b.stops = append(b.stops, s.archiver.Stop)
	b.maintenance.AddKeeper(s.archiver.Keep)
	b.settings.OnChange(s.archiver.Check)
	b.replicas.Observe(replica.Observer{ConfigChanged: func(*replica.Topic) { s.archiver.Check() }})
}
