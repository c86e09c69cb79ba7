package activecontroller

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/control"
	"gregor/broker/internal/kafkaerr"
)

// ControlledShutdown (key 7), versions 0 to 3: a broker that is about to stop asks the controller to move its
// leaderships, and is told which remain. Partitions with one replica are not listed, because nobody else could lead
// them. The others remain as long as replicas do not follow, and the broker stops as it would without a controller.

func (c *Controller) handleControlledShutdown(
	ctx context.Context, _ api.Request, r *kmsg.ControlledShutdownRequest,
) kmsg.Response {
	return c.ControlledShutdown(ctx, r)
}

// ControlledShutdown serves a request of this broker or another.
func (c *Controller) ControlledShutdown(
	_ context.Context, r *kmsg.ControlledShutdownRequest,
) *kmsg.ControlledShutdownResponse {
	resp := kmsg.NewPtrControlledShutdownResponse()
	if err := c.checkShutdown(r); err != nil {
		if c.shutdownRejections.Allow() {
			c.logger.Warn("controlled shutdown of a broker is refused", "broker", r.BrokerID, "error", err)
		}
		resp.ErrorCode = kafkaerr.Code(err)
		return resp
	}
	for _, t := range c.catalog.All() {
		for _, p := range t.Partitions() {
			if l := p.Leadership(); l.Leader == r.BrokerID && len(l.Replicas) > 1 {
				left := kmsg.NewControlledShutdownResponsePartitionsRemaining()
				left.Topic, left.Partition = t.Name, p.Index
				resp.PartitionsRemaining = append(resp.PartitionsRemaining, left)
			}
		}
	}
	c.logger.Info("broker is about to stop",
		"broker", r.BrokerID, "partitions that others could lead", len(resp.PartitionsRemaining))
	return resp
}

func (c *Controller) checkShutdown(r *kmsg.ControlledShutdownRequest) error {
	if !c.control.Seated() {
		return fmt.Errorf("broker %d is not the controller: %w", c.nodeID, kerr.StaleControllerEpoch)
	}
	v := c.cluster.Snapshot()
	i, live := v.Find(r.BrokerID)
	if !live {
		return fmt.Errorf("broker %d does not live: %w", r.BrokerID, kerr.BrokerNotAvailable)
	}
	if known := v.Brokers[i].Epoch; r.BrokerEpoch != control.NoBrokerEpoch && r.BrokerEpoch < known {
		return fmt.Errorf("broker %d has epoch %d, not %d: %w", r.BrokerID, known, r.BrokerEpoch, kerr.StaleBrokerEpoch)
	}
	return nil
}
