package discovery

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
)

// Endpoint types of DescribeCluster v1 (KIP-919). gregor has no separate controller endpoints.
const (
	endpointBroker     = 1
	endpointController = 2
)

func (h *Handlers) handleDescribeCluster(_ context.Context, req api.Request, r *kmsg.DescribeClusterRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeClusterResponse()
	resp.ControllerID = -1
	resp.ClusterAuthorizedOperations = api.OperationsNotRequested
	resp.Brokers = []kmsg.DescribeClusterResponseBroker{}
	if err := checkEndpointType(r); err != nil {
		resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
		return resp
	}
	for _, s := range h.Listeners.Nodes(req.Conn) {
		broker := kmsg.NewDescribeClusterResponseBroker()
		broker.NodeID, broker.Host, broker.Port, broker.Rack = s.ID, s.Host, s.Port, s.Rack
		resp.Brokers = append(resp.Brokers, broker)
	}
	resp.ClusterID, resp.ControllerID = h.ClusterID, h.controller(req)
	if r.IncludeClusterAuthorizedOperations {
		resp.ClusterAuthorizedOperations = req.AuthorizedOperations(api.Cluster())
	}
	return resp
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
