package broker

import (
	"context"
	"runtime"

	"gregor/broker/internal/controlplane/zookeeper"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/offline/bootstrap"
	"gregor/internal/config"
	"gregor/internal/problem"
)

func (b *instance) newStore() *bootstrap.Store {
	return bootstrap.New(bootstrap.Config{
		Initial:    b.conf,
		Settings:   b.settings,
		Protection: b.protection,
		FS:         b.fs,
		Replicas:   b.replicas,
		Cluster:    b.cluster,
		Endpoints:  b.listeners.Endpoints,
		Now:        b.now,
		Clock:      b.clock,
		Jobs:       b.jobs,
		Network:    b.listeners.Hosts(),
		TestHook:   b.testHook,
		Logger:     b.logger,
		DirLogger:  b.loggers.Logger(logOfStore),
		TreeLogger: b.loggers.Logger(logOfController),
	})
}

// prepareDataDir creates the temporary directory if there is one, and warns if the data is less safe than it may seem.
func (b *instance) prepareDataDir(context.Context, *services) error {
	switch {
	case b.tempDir != nil && !config.DevMode.Of(b.conf):
		b.logger.Warn("all data is deleted when the broker stops; to keep it, remove "+config.TemporaryData.Name(),
			"dir", b.conf.LogDir)
	case b.tempDir == nil && runtime.GOOS == "windows":
		b.logger.Warn("on Windows, gregor is for development only; keep data that matters on Linux", "dir", b.conf.LogDir)
	}
	return b.tempDir.Create()
}

// openStore opens the metadata and recovers the logs. A node of the built-in quorum joins it first.
func (b *instance) openStore(ctx context.Context, _ *services) error {
	if err := b.store.Open(ctx, b.joinQuorum); err != nil {
		return err
	}
	if b.conf.InCluster() {
		b.listeners.SetClusterID(b.ClusterID())
	}
	if session := b.store.ZooKeeper; session != nil {
		b.onStop(zookeeper.Supervise(b.jobs, session.Ping))
		b.checks.Add(func() []problem.Problem { return session.CertificateProblems(b.store.NodeID) })
		if b.conf.ZooKeeper.TLS != nil {
			b.settings.Secrets().Add(session.Source(b.conf, b.logger))
		}
	}
	b.testHook.Visit(&b.store.Tree, &b.store.Controller, &b.store.Dirs, &b.store.Events, new(b.replicas.Catalog()))
	b.testHook.Visit(&b.loggers.Levels, &b.settings, &b.listeners, &b.quotas, &b.router, &b.cluster, &b.replicas,
		&b.maintenance, &b.server, &b.clock, &b.jobs, new(&b.checks),
		new(testhook.Kill(b.kill)), new(testhook.Halt(b.halt)))
	return nil
}
