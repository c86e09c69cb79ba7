package logoffsets

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
)

// DescribeProducers, version 0, returns the producer state of partitions (KIP-664). A hanging transaction shows in its
// start offset and the time of its last batch; kafka-transactions aborts it with WriteTxnMarkers. Followers answer
// too, so that the state of the replicas can be compared.

func (h *Handler) handleDescribeProducers(
	_ context.Context, req api.Request, r *kmsg.DescribeProducersRequest,
) kmsg.Response {
	resp := kmsg.NewPtrDescribeProducersResponse()
	seen := api.SeenPartitions{}
	for i := range r.Topics {
		in := &r.Topics[i]
		out := kmsg.NewDescribeProducersResponseTopic()
		out.Topic = in.Topic
		err := cmp.Or(controller.CheckName(in.Topic), req.Check(api.Read, api.Topic(in.Topic)))
		t := h.catalog.ByName(in.Topic)
		if err == nil && t == nil {
			err = kerr.UnknownTopicOrPartition
		}
		for _, number := range seen.Unseen(in.Topic, in.Partitions) {
			one := kmsg.NewDescribeProducersResponseTopicPartition()
			one.Partition = number
			if err != nil {
				one.ErrorCode, one.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
			} else if err := describeProducers(t, &one); err != nil {
				one.ErrorCode = kafkaerr.Code(err)
			}
			out.Partitions = append(out.Partitions, one)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// describeProducers lists the producers of one partition, by id.
func describeProducers(t *replica.Topic, out *kmsg.DescribeProducersResponseTopicPartition) error {
	p, err := findReplica(t, out.Partition, -1)
	if err != nil {
		return fmt.Errorf("describing producers: %w", err)
	}
	for _, info := range p.Log.Producers() {
		one := kmsg.NewDescribeProducersResponseTopicPartitionActiveProducer()
		one.ProducerID, one.ProducerEpoch = info.ProducerID, int32(info.Epoch)
		one.LastSequence, one.LastTimestamp = info.LastSequence, info.LastTimestamp
		one.CoordinatorEpoch, one.CurrentTxnStartOffset = info.CoordinatorEpoch, info.TxnFirstOffset
		out.ActiveProducers = append(out.ActiveProducers, one)
	}
	return nil
}
