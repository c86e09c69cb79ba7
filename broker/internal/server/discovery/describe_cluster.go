package discovery

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/replication/replica"
)

// Endpoint types of DescribeCluster v1 (KIP-919). gregor has no separate controller endpoints.
const (
	endpointBroker     = 1
	endpointController = 2
)

// fencedTimeout limits the wait for a ZooKeeper that is down.
const fencedTimeout = 2 * time.Second

func (h *Handlers) handleDescribeCluster(
	ctx context.Context, req api.Request, r *kmsg.DescribeClusterRequest,
) kmsg.Response {
	resp := kmsg.NewPtrDescribeClusterResponse()
	resp.ControllerID = -1
	resp.ClusterAuthorizedOperations = api.OperationsNotRequested
	resp.Brokers = []kmsg.DescribeClusterResponseBroker{}
	if err := checkEndpointType(r); err != nil {
		resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
		return resp
	}
	live := h.Cluster.Snapshot()
	for _, s := range h.Listeners.Nodes(req.Conn, live) {
		broker := kmsg.NewDescribeClusterResponseBroker()
		broker.NodeID, broker.Host, broker.Port, broker.Rack = s.ID, s.Host, s.Port, s.Rack
		resp.Brokers = append(resp.Brokers, broker)
	}
	if r.IncludeFencedBrokers {
		resp.Brokers = h.appendFenced(ctx, resp.Brokers, req.Conn.Listener)
	}
	resp.ClusterID, resp.ControllerID = h.ClusterID, h.controller(req, live)
	if r.IncludeClusterAuthorizedOperations {
		resp.ClusterAuthorizedOperations = req.AuthorizedOperations(api.Cluster())
	}
	return resp
}

// appendFenced adds the brokers that are down and have not been removed (KIP-1073). Addresses are not stored, so a broker
// that has been down since this one started has none. Without the metadata, the live brokers are still worth a response.
func (h *Handlers) appendFenced(
	ctx context.Context, brokers []kmsg.DescribeClusterResponseBroker, listener string,
) []kmsg.DescribeClusterResponseBroker {
	ctx, cancel := context.WithTimeout(ctx, fencedTimeout)
	defer cancel()
	known, err := metanode.KnownBrokers(ctx, h.Tree)
	if err != nil {
		return brokers
	}
	members, _ := metanode.QuorumMembers(ctx, h.Tree)
	for _, b := range brokers {
		delete(known, b.NodeID)
	}
	for _, id := range slices.Sorted(maps.Keys(known)) {
		if h.Cluster.Snapshot().IsLive(id) || !slices.Contains(members, id) && !h.hasReplica(id) {
			continue
		}
		fenced := kmsg.DescribeClusterResponseBroker{NodeID: id, Port: -1, IsFenced: true}
		if rack := known[id].Rack; rack != "" {
			fenced.Rack = &rack
		}
		last := h.Cluster.Departed(id)
		if e := last.Endpoint(listener); e != nil {
			fenced.Host, fenced.Port = e.Host, int32(e.Port)
		}
		brokers = append(brokers, fenced)
	}
	return brokers
}

// hasReplica tells a broker that is down from one that has left for good, which ZooKeeper does not record.
func (h *Handlers) hasReplica(broker int32) bool {
	return slices.ContainsFunc(h.Catalog.Unsorted(), func(t *replica.Topic) bool {
		return slices.ContainsFunc(t.Announced(), func(p *replica.Partition) bool {
			return slices.Contains(p.Leadership().Replicas, broker)
		})
	})
}

func checkEndpointType(r *kmsg.DescribeClusterRequest) error {
	switch {
	case r.Version < 1 || r.EndpointType == endpointBroker:
		return nil
	case r.EndpointType == endpointController:
		return kafkaerr.New(kerr.MismatchedEndpointType,
			"The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type CONTROLLER")
	}
	return kafkaerr.New(kerr.UnsupportedEndpointType, "Unsupported endpoint type %d", r.EndpointType)
}
