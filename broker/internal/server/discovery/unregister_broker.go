package discovery

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
)

// UnregisterRoute returns the route of UnregisterBroker for a broker without the built-in quorum, which has its own.
func (h *Handlers) UnregisterRoute() api.Route {
	return api.Route{Key: kmsg.UnregisterBroker, MaxVersion: 0, Handle: api.Respond(h.handleUnregisterBroker)}
}

// handleUnregisterBroker always fails (KIP-631). As in Kafka with ZooKeeper, a broker is registered exactly as long as
// it runs, so there is never a registration to remove.
func (h *Handlers) handleUnregisterBroker(
	_ context.Context, req api.Request, r *kmsg.UnregisterBrokerRequest,
) kmsg.Response {
	resp := kmsg.NewPtrUnregisterBrokerResponse()
	err := kafkaerr.New(kerr.BrokerIDNotRegistered, "Broker ID %d is not currently registered", r.BrokerID)
	if h.Cluster.Snapshot().IsLive(r.BrokerID) {
		err = kafkaerr.New(kerr.InvalidRequest,
			"Broker ID %d is running; stop it, then it is not registered any more", r.BrokerID)
	}
	err = cmp.Or(req.Check(api.Alter, api.Cluster()), err)
	resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
	return resp
}
