package broker

import (
	"gregor/broker/internal/inspect/brokerview"
	"gregor/broker/internal/inspect/history"
	"gregor/broker/internal/replica"
)

// startHistory returns nil if there is no HTTP listener.
func (b *Broker) startHistory(in inspected) (recorder *history.Recorder) {
	catalog := b.replicas.Catalog()
	if b.conf.HTTP.Address != "" {
		recorder = history.New(history.Config{
			Topics:   catalog.All,
			LogBytes: replica.LogBytes,
			Syncs:    b.dir.CommitStats,
			LogDirs:  b.conf.LogDirs,
			Usage:    b.fs.Usage,
			Lags:     in.groupSource.Lags,
			Now:      b.now,
		})
		recorder.Start()
		b.stops = append(b.stops, recorder.Stop)
	}
	history.Register(in.questions, recorder, catalog)
	return recorder
}

func (b *Broker) serveBrokerView(in inspected) {
	brokerview.Register(in.questions, brokerview.Config{
		Version:             b.console.version,
		ClusterID:           b.ClusterID(),
		Catalog:             b.replicas.Catalog(),
		Dirs:                b.dir,
		Disks:               in.disks,
		Listeners:           b.listeners,
		InterBrokerListener: b.conf.InterBrokerListener,
		History:             in.history,
		Now:                 b.now,
	})
}
