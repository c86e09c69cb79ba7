package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/metadata"
	"gregor/broker/peers"
	"gregor/broker/twophase"
	"gregor/wire"
)

// newBody makes the bodies of requests that kmsg does not know, or has otherwise than Kafka; nil for all others.
func newBody(key, version int16) kmsg.Request {
	if body := peers.NewBody(key, version); body != nil {
		return body
	}
	return twophase.NewBody(key, version)
}

// Handle implements wire.Handler.
func (b *Broker) Handle(ctx context.Context, req *wire.Request) wire.Reply {
	return b.router.Handle(ctx, req)
}

func (b *Broker) startMetadata() {
	discovery := &metadata.Handlers{
		ClusterID:            b.clusterID,
		Catalog:              b.catalog,
		Cluster:              b.cluster,
		Listeners:            b.listeners.Set,
		MaxPartitionsPerPage: b.conf.DescribedPartitions,
		AutoCreate:           b.topics.AutoCreate,
	}
	b.router.Add(discovery.Routes()...)
	b.router.Add(api.Route{Key: kmsg.ApiVersions, MaxVersion: 5, Handle: api.Respond(b.handleAPIVersions)})
}
