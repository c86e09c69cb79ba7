package broker

import (
	"context"

	"gregor/broker/internal/registry"
	"gregor/broker/internal/registry/store"
)

// startRegistry starts the schema registry, if it has a listener.
func (b *instance) startRegistry(_ context.Context, s *services) error {
	if b.conf.Registry.Address == "" {
		return nil
	}
	schemas := store.Start(store.Config{
		Config: s.coordinators.runtime, Settings: b.conf, Cluster: b.cluster, Metadata: b.store.Tree,
	})
	b.replicas.Observe(schemas.Observer())
	b.onStop(schemas.Stop)
	s.registry = registry.New(registry.Config{
		Store: schemas, Requests: b.newRelay(), Validation: b.newRelay(), Settings: b.conf, Audit: b.audit, Now: b.now,
		ClusterID: b.ClusterID(), Version: b.options.Version, Refusals: b.refusals,
	})
	b.life.budgets = append(b.life.budgets, s.registry)
	ambiguities := registry.NewAmbiguities(s.registry, b.logger)
	b.checks.Add(ambiguities.Problems)
	b.onStop(ambiguities.Start(b.jobs))
	b.testHook.Visit(&ambiguities)
	return nil
}
