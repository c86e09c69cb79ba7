package deadletter

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/cluster"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/replica"
)

// commitTimeout is how long another broker waits for its followers. It is long because each retry is a duplicate.
const commitTimeout = 30 * time.Second

// produceFitting writes as much of the plan as the target takes in one batch. Only the target knows that for sure,
// because it may store the batch with another compression.
func (w *Writer) produceFitting(ctx context.Context, target *replica.Partition, plan batchPlan) (built, error) {
	for {
		b, err := plan.build()
		if err != nil {
			return built{}, err
		}
		if err = w.produce(ctx, target, b.bytes); err == nil {
			return b, nil
		}
		code := kafkaerr.Of(err)
		switch tooLarge := code == kerr.MessageTooLarge || code == kerr.RecordListTooLarge; {
		case tooLarge && b.records > 1:
			plan.maxRecords = b.records / 2
		case tooLarge && plan.copy && b.uncopied == 0:
			plan.maxRecords = 1
			plan.whyUncopied = fmt.Sprintf(
				"the record is too large for the dead-letter topic, whose max.message.bytes is %d",
				target.Topic.Config().MaxMessageBytes)
		case code == kerr.InvalidRecord && target.Topic.Config().CleanupPolicy.Compact:
			return built{}, kafkaerr.New(code,
				"the topic %q is compacted, and a dead letter has no key; set cleanup.policy=delete on it",
				target.Topic.Name)
		default:
			return built{}, fmt.Errorf("writing to %s: %w", target.ID(), err)
		}
	}
}

// produce writes a batch and returns once it is committed.
func (w *Writer) produce(ctx context.Context, target *replica.Partition, records []byte) error {
	// A broker would close the connection on a request that is far too large, without saying why.
	if limit := int(target.Topic.Config().MaxMessageBytes); len(records) > limit {
		return kafkaerr.New(kerr.MessageTooLarge,
			"a dead letter of %d bytes does not fit; raise the topic's max.message.bytes from %d", len(records), limit)
	}
	switch l := target.Leadership(); {
	case l.IsLeader:
		return w.config.Append(ctx, target, records)
	case l.Leader == replica.NoLeader:
		return kafkaerr.New(kerr.LeaderNotAvailable, "the partition has no leader; start a broker of %v", l.Replicas)
	default:
		return w.produceRemote(ctx, target, l.Leader, records)
	}
}

func (w *Writer) produceRemote(ctx context.Context, target *replica.Partition, leader int32, records []byte) error {
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, int32(commitTimeout.Milliseconds())
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic:      target.Topic.Name,
		TopicID:    target.Topic.ID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: target.Index, Records: records}},
	}}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout+cluster.RequestTimeout)
	defer cancel()
	answer, err := w.config.Peers.Request(ctx, leader, req)
	if err != nil {
		return kafkaerr.New(kerr.NetworkException, "broker %d was not reached: %v", leader, err)
	}
	resp, ok := answer.(*kmsg.ProduceResponse)
	if !ok || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return fmt.Errorf("the response of broker %d is not about this partition", leader)
	}
	result := &resp.Topics[0].Partitions[0]
	switch code := kerr.TypedErrorForCode(result.ErrorCode); {
	case code == nil:
		return nil
	case code == kerr.TopicAuthorizationFailed:
		return kafkaerr.New(code,
			"broker %d denies this broker WRITE on the topic; add this broker's user to super.users there", leader)
	case result.ErrorMessage != nil:
		return kafkaerr.New(code, "broker %d answers %s: %s", leader, code.Message, *result.ErrorMessage)
	default:
		return fmt.Errorf("broker %d answers %w", leader, code)
	}
}
