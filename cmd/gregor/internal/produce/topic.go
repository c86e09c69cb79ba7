package produce

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/connect"
)

const (
	retryInterval = 100 * time.Millisecond

	minBatchBytes     = 512     // the least that kgo accepts
	defaultBatchBytes = 1000012 // the smallest default of max.message.bytes in any version of Kafka
	maxBatchBytes     = 64 << 20
)

// awaitTopic returns the number of partitions of a topic, which the broker may create for the occasion. Kafka reports
// a topic that it is creating as unknown, so that response is final only after patience has passed.
func awaitTopic(ctx context.Context, client *kgo.Client, topic string, patience time.Duration) (int, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	request.AllowAutoTopicCreation = true
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); {
		response, err := request.RequestWith(ctx, client)
		if err == nil && len(response.Topics) == 1 {
			if err = kerr.ErrorForCode(response.Topics[0].ErrorCode); err == nil {
				return len(response.Topics[0].Partitions), nil
			}
		}
		if err != nil && !kerr.IsRetriable(err) {
			return 0, fmt.Errorf("topic %q: %w", topic, err)
		}
		select {
		case <-time.After(retryInterval):
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		}
	}
	detail, err := connect.Topic(ctx, kadm.NewClient(client), topic)
	return len(detail.Partitions), err
}

// batchLimit returns the topic's max.message.bytes, or a default if the user may not read it.
func batchLimit(ctx context.Context, client *kgo.Client, topic string) int32 {
	resources, _ := kadm.NewClient(client).DescribeTopicConfigs(ctx, topic)
	for _, resource := range resources {
		for _, config := range resource.Configs {
			if n, err := strconv.Atoi(config.MaybeValue()); config.Key == "max.message.bytes" && err == nil {
				return int32(min(max(n, minBatchBytes), maxBatchBytes))
			}
		}
	}
	return defaultBatchBytes
}
