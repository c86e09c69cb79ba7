package broker

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/kafkaerr"
)

// AllocateProducerIds (key 67), version 0: another broker of the cluster takes a block of producer ids from the controller (KIP-730), as Kafka's do from
// inter.broker.protocol.version 3.0 on. Older ones, and this broker, take theirs from the tree.

func (b *Broker) handleAllocateProducerIDs(ctx context.Context, _ api.Request, r *kmsg.AllocateProducerIDsRequest) kmsg.Response {
	resp := kmsg.NewPtrAllocateProducerIDsResponse()
	err := b.checkSender(r.BrokerID, r.BrokerEpoch)
	var first, count int64
	if err == nil {
		first, count, err = b.control.AllocateProducerIDs(ctx)
	}
	if err != nil {
		if b.obedience.blocks.Allow() {
			b.logger.Warn("a broker gets no producer ids", "broker", r.BrokerID, "error", err)
		}
		resp.ErrorCode = kafkaerr.Code(err)
		return resp
	}
	resp.ProducerIDStart, resp.ProducerIDLen = first, int32(count)
	return resp
}

// checkSender says why a broker that asks the controller for something is not served: this is not the controller, or the other is not registered as it says.
func (b *Broker) checkSender(id int32, epoch int64) error {
	if err := b.checkSeat(); err != nil {
		return err
	}
	v := b.cluster.Snapshot()
	i, lives := v.Find(id)
	if !lives {
		return fmt.Errorf("broker %d does not live: %w", id, kerr.BrokerIDNotRegistered)
	}
	if known := v.Brokers[i].Epoch; epoch != notFenced && epoch != known {
		return fmt.Errorf("broker %d has epoch %d, not %d: %w", id, known, epoch, kerr.StaleBrokerEpoch)
	}
	return nil
}
