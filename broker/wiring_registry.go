package broker

import (
	"context"
	"strconv"

	"gregor/broker/internal/observe/console"
	"gregor/broker/internal/registry"
	"gregor/broker/internal/registry/store"
	"gregor/broker/internal/registry/validation"
)

// registryParts holds the schema registry. Both parts are nil while it is off.
type registryParts struct {
	service   *registry.Service
	validator *validation.Validator
}

// startRegistry starts the schema registry, if it has a listener.
func (b *Broker) startRegistry(_ context.Context, s *services) error {
	if b.conf.Registry.Address == "" {
		return nil
	}
	schemas := store.Start(store.Config{
		Config:   s.coordinators.runtime,
		Settings: b.conf,
		Cluster:  b.cluster,
		Metadata: b.store.Tree,
	})
	b.replicas.Observe(schemas.Observer())
	b.onStop(schemas.Stop)
	memory, _ := strconv.ParseInt(b.conf.Lookup("", "", "gregor.registry.memory.bytes").Value, 10, 64) // it is checked
	s.registry.service = registry.New(registry.Config{
		Store:      schemas,
		Requests:   b.newRelay(),
		Validation: b.newRelay(),
		Memory:     memory,
		Audit:      b.audit,
		Now:        b.now,
	})
	s.registry.validator = validation.New(s.registry.service.SubjectIDs, memory/16, b.now)
	return nil
}

// openRegistry binds the schema registry's listener, if there is one.
func (b *Broker) openRegistry(s *services) (err error) {
	if b.conf.Registry.Address != "" {
		b.registry, err = console.ListenRegistry(b.httpConfig(s))
	}
	return err
}
