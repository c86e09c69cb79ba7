package produce

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
)

// AppendRemote is like Handler.Append, for a partition that another broker leads. That broker waits for its followers
// for the time given.
func AppendRemote(
	ctx context.Context, peers cluster.Client, target *replica.Partition, records []byte, timeout time.Duration,
) error {
	l := target.Leadership()
	leader := l.Leader
	if leader == replica.NoLeader {
		return kafkaerr.New(kerr.LeaderNotAvailable, "the partition has no leader; start a broker of %v", l.Replicas)
	}
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, int32(timeout.Milliseconds())
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic:      target.Topic.Name,
		TopicID:    target.Topic.ID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: target.Index, Records: records}},
	}}
	ctx, cancel := context.WithTimeout(ctx, timeout+cluster.RequestTimeout)
	defer cancel()
	answer, err := peers.Request(ctx, leader, req)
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
