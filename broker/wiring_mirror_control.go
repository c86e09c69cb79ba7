package broker

import (
	"context"

	"gregor/broker/internal/mirror/control"
	"gregor/broker/internal/mirror/progress"
	"gregor/broker/internal/tiered/bucket"
	"gregor/internal/config"
)

// startMirrorControl answers the questions about links, and runs the links while this broker is the controller.
func (b *instance) startMirrorControl(_ context.Context, s *services) error {
	asking := b.newRelay() // with its own connections, so that no search in the console delays a stop
	stores := &progress.Stores{
		Catalog:       b.replicas.Catalog(),
		Groups:        s.coordinators.groups,
		GroupSettings: s.server.groupKeys,
		Shares:        s.coordinators.shareState,
		Deliveries:    s.records.deliveryState,
		Transactions:  s.coordinators.txns,
		Self:          asking.Self,
	}
	stores.Register(s.inspection.questions)
	s.linkSources.ShareRefusals(s.inspection.questions, asking)
	c := control.Config{
		Tree:       b.store.Tree,
		Controller: b.store.Controller,
		Topics:     s.controlPlane.topics,
		Catalog:    b.replicas.Catalog(),
		Groups:     s.coordinators.groups,
		Progress:   stores,
		ACLs:       s.acls,
		Entities:   s.server.entityConfigs,
		AWSKeys:    bucket.Keys(config.MirrorAWSCredentials.Of(b.conf)),
		Guards:     &s.linkSources.Guards,
		Questions:  s.inspection.questions,
		Report:     s.mirror.Report,
		Release:    s.mirror.Release,
		Settings:   b.settings.Current,
		Self:       asking.Self,
		Members:    b.knownBrokers,
		Room:       s.storage.disks.Room,
		Drill:      s.tiered.drill,
		MayLogIn:   b.listeners.SASL().MayLogIn,
		Interval:   control.DefaultInterval,
		Now:        b.clock.Now,
		Audit:      b.audit,
		Jobs:       b.jobs,
		Logger:     b.logger,
		Network:    b.listeners.Hosts().Network,

		IsPlainUser: b.listeners.SASL().IsPlainUser,
	}
	b.testHook.Visit(&c)
	manager := control.New(c)
	b.onStop(manager.Stop)
	b.checks.Add(manager.Problems)
	return manager.Start()
}
