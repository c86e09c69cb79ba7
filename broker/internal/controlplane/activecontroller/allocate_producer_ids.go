package activecontroller

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/controlplane/controlapi"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
)

// AllocateProducerIds (key 67), version 0, gives another broker a block of producer ids (KIP-730). Kafka's brokers ask
// from inter.broker.protocol.version 3.0 on. Older ones, and gregor, take their blocks from the tree.

func (c *Controller) handleAllocateProducerIDs(
	ctx context.Context, req api.Request, r *kmsg.AllocateProducerIDsRequest,
) kmsg.Response {
	resp := kmsg.NewPtrAllocateProducerIDsResponse()
	if err := req.Check(api.ClusterAction, api.Cluster()); err != nil {
		resp.ErrorCode = kafkaerr.Code(err)
		return resp
	}
	err := c.checkSender(r.BrokerID, r.BrokerEpoch)
	var first, count int64
	if err == nil {
		first, count, err = c.control.AllocateProducerIDs(ctx)
	}
	if err != nil {
		if c.producerIDRejections.Allow() {
			c.logger.Warn("a broker gets no producer ids", "broker", r.BrokerID, "error", err)
		}
		resp.ErrorCode = kafkaerr.Code(err)
		return resp
	}
	resp.ProducerIDStart, resp.ProducerIDLen = first, int32(count)
	return resp
}

// checkSender returns an error unless this broker is the controller and the sender is registered with that epoch.
func (c *Controller) checkSender(id int32, epoch int64) error {
	if err := c.control.RequireActive(); err != nil {
		return err
	}
	v := c.cluster.Snapshot()
	i, live := v.Find(id)
	if !live {
		return fmt.Errorf("broker %d does not live: %w", id, kerr.BrokerIDNotRegistered)
	}
	if known := v.Brokers[i].Epoch; epoch != controlapi.NoBrokerEpoch && epoch != known {
		return fmt.Errorf("broker %d has epoch %d, not %d: %w", id, known, epoch, kerr.StaleBrokerEpoch)
	}
	return nil
}
