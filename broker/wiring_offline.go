package broker

import "gregor/broker/internal/offline/bootstrap"

func (b *Broker) newStore() *bootstrap.Store {
	return bootstrap.New(bootstrap.Config{
		Initial:    b.conf,
		Settings:   b.settings,
		FS:         b.fs,
		Replicas:   b.replicas,
		Cluster:    b.cluster,
		Endpoints:  b.listeners.Endpoints,
		Now:        b.now,
		Clock:      b.clock,
		Logger:     b.logger,
		DirLogger:  b.levels.Logger(logOfStore),
		TreeLogger: b.levels.Logger(logOfController),
	})
}
