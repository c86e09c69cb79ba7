package admin

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/quorum/roster"
	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/meta"
)

// handleUnregisterBroker removes a node from the quorum for good (KIP-631).
func (h *Handlers) handleUnregisterBroker(
	ctx context.Context, req api.Request, r *kmsg.UnregisterBrokerRequest,
) kmsg.Response {
	err := req.Check(api.Alter, api.Cluster())
	if err == nil {
		err = h.remove(ctx, r.BrokerID)
	}
	if err == nil {
		h.Logger.Info("node removed", "node", r.BrokerID, req.Sender())
	}
	return &kmsg.UnregisterBrokerResponse{ErrorCode: kafkaerr.Code(err), ErrorMessage: kafkaerr.Message(err)}
}

func (h *Handlers) remove(ctx context.Context, id int32) error {
	status, err := h.Roster.Describe(ctx)
	if err != nil {
		return err
	}
	// Without a leader, a stopped node stays registered, and would be reported as running.
	if err := checkLeader(status, kerr.RequestTimedOut); err != nil {
		return err
	}
	// The controller places new replicas on any registered broker, so a running node could get one at any moment. But
	// one of two members cannot be stopped first, because the other alone is no majority.
	if h.Cluster.Snapshot().IsLive(id) && len(status.Members) != 2 {
		return kafkaerr.New(kerr.InvalidRequest,
			"Node %d is running; move any replicas off it with gregor cluster drain %[1]d, then stop it.", id)
	}
	switch err := h.Roster.Remove(ctx, id); {
	case errors.Is(err, roster.ErrNoMember):
		return kafkaerr.New(kerr.BrokerIDNotRegistered, "Broker ID %d is not currently registered", id)
	case errors.Is(err, rpc.ErrRejected):
		return kafkaerr.New(kerr.InvalidRequest, "%v", err)
	case errors.Is(err, context.Canceled), errors.Is(err, meta.ErrClosed): // as when this node is the one removed
		return kafkaerr.New(kerr.RequestTimedOut,
			"This node stopped before it could confirm the removal of node %d; repeat the request on another node.", id)
	default:
		return err
	}
}
