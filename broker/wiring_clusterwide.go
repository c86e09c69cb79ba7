package broker

import (
	"context"

	"gregor/broker/internal/controlplane/clusterwide"
	"gregor/broker/internal/core/metatree"
)

// startClusterwide lets every broker serve every administrative request, and respond when all have applied it.
func (b *instance) startClusterwide(_ context.Context, s *services) error {
	session, inCluster := b.store.Tree.(metatree.Tree)
	if !inCluster {
		return nil
	}
	front := clusterwide.New(clusterwide.Config{
		Cluster:    b.cluster,
		Tree:       session,
		Controller: s.controlPlane.active,
		Elected:    b.store.Controller.Seated,
		Informed:   s.controlPlane.informed,
		TurnsAway:  s.server.turnAway.MayBeOutdated,
		Fit:        s.replication.heartbeats.Fit,
		Forwarding: b.newRelay(),
		Asking:     b.newRelay(),
		CatchUp: map[clusterwide.Subject]func(context.Context) error{
			clusterwide.Settings: s.controlPlane.member.CatchUpSettings,
			clusterwide.Features: s.controlPlane.member.CatchUpFeatures,
			clusterwide.ACLs:     s.acls.CatchUp,
			clusterwide.Tokens:   s.tokens.CatchUp,
		},
	})
	front.Register(b.router, s.inspection.questions)
	b.onStop(front.Stop)
	s.controlPlane.topics.AwaitBrokers = front.AwaitTopics
	return nil
}
