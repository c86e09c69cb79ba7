package broker

import (
	"context"

	"gregor/broker/controller"
	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/sharecoord"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/testhook"
)

// shareState holds the share coordinator and its client.
type shareState struct {
	shareCoordinator *sharecoord.Coordinator
	shareStateClient *sharecoord.Client
}

func (b *Broker) shareStateTopics() []controller.NewTopic {
	return []controller.NewTopic{sharecoord.Topic(b.conf)}
}

// startShareState starts the share coordinator. Groups and share fetches store their state through it.
func (b *Broker) startShareState(ctx context.Context, s *services) {
	local := sharecoord.New(sharecoord.Config{Config: s.runtime, Settings: b.conf, Metadata: b.store.Tree})
	b.replicas.Observe(local.Observer())
	local.Start()
	// A busy share group keeps all its connections in use, so transaction markers must not have to share them.
	peers := cluster.Concurrent(b.newPeerClient)
	client := sharecoord.NewClient(local, b.cluster, peers)
	b.stops = append(b.stops, local.Stop, func() { peers.Close() }, client.Stop)

	s.finder.ByKeyType[coordinator.ShareKey] = local
	b.router.Add(local.Routes()...)
	s.shareState = shareState{local, client}
	testhook.Visit(ctx, &local, &client)
}
