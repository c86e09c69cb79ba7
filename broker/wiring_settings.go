package broker

import (
	"context"

	"gregor/broker/internal/controlplane/clustersettings"
	"gregor/internal/config"
)

// newComparer makes retention and compaction keep what any broker of the cluster keeps, or a missing key has kept.
func (b *instance) newComparer() *clustersettings.Comparer {
	comparer := clustersettings.New(b.settings.Current, b.clock.Earliest)
	comparer.Remember(b.store.NodeID, b.store.Ledger.Retention, b.logger)
	b.checks.Add(comparer.MissingProblems)
	if !b.conf.InCluster() { // in a cluster, each comparison does this
		b.settings.Subscribe(func(*config.Server) { b.replicas.KeepProducers(comparer.ProducerExpiryMs()) })
	}
	b.maintenance.SetLongest(comparer.Topic, comparer.WithDeleteWatermark)
	return comparer
}

// compareSettings starts to compare the settings with those of the other brokers. Nothing expires before that.
func (b *instance) compareSettings(ctx context.Context, s *services) {
	b.onStop(s.controlPlane.compared.Start(ctx, clustersettings.Config{
		NodeID:           b.store.NodeID,
		Tree:             b.store.Tree,
		Metadata:         b.store.Controller,
		Cluster:          b.cluster,
		Peers:            b.newPeerPool(),
		Members:          b.knownBrokers,
		OnSettingsChange: b.settings.OnChange,
		RetentionChanged: func() {
			b.replicas.KeepProducers(s.controlPlane.compared.ProducerExpiryMs())
			b.maintenance.ConfigChanged()
			s.storage.disks.Wake()
		},
		Protection: b.protection,
		Checks:     &b.checks,
		Jobs:       b.jobs,
		Logger:     b.logger,
	}))
}
