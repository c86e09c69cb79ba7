package produce

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/connect"
	changes "gregor/internal/admin"
)

const (
	retryInterval = 100 * time.Millisecond

	minBatchBytes     = 512     // the least that kgo accepts
	defaultBatchBytes = 1000012 // the smallest default of max.message.bytes in any version of Kafka
	maxBatchBytes     = 64 << 20
)

// topicInfo is what a producer has to know before its first record.
type topicInfo struct {
	partitions int
	batchBytes int
	oldFormat  bool // the message format is older than Kafka 0.11, and so has no producer IDs
	compacted  bool
	// retentionMs is the age of its own timestamp at which a record may be deleted, or -1 for none.
	retentionMs int64
	// withheld says that the cluster describes the settings to nobody.
	withheld bool
}

// hasExpired reports whether retention may delete a record with this timestamp.
func (t topicInfo) hasExpired(timestamp, now time.Time) bool {
	return t.retentionMs >= 0 && now.UnixMilli()-timestamp.UnixMilli() > t.retentionMs
}

// describeTopic waits for a topic and reads its settings. It assumes the defaults if the user may not read them.
func describeTopic(ctx context.Context, cluster *connect.Options, client *kgo.Client, topic string) (topicInfo, error) {
	info := topicInfo{batchBytes: defaultBatchBytes}
	var err error
	ctx, cancel := cluster.WithTimeout(ctx)
	defer cancel()
	if info.partitions, err = awaitTopic(ctx, client, topic, cluster.Timeout/2); err != nil {
		return info, cluster.Explain(err)
	}
	describing, stop := context.WithTimeout(ctx, cluster.Timeout/2)
	defer stop()
	resource, err := kadm.FirstE(kadm.NewClient(client).DescribeTopicConfigs(describing, topic))
	info.withheld = connect.IsUnsupported(err) || changes.IsWithheld(cmp.Or(err, resource.Err))
	info.retentionMs = retentionOfCreateTime(resource.Configs)
	for _, config := range resource.Configs {
		switch value := config.MaybeValue(); config.Key {
		case "max.message.bytes":
			if n, err := strconv.Atoi(value); err == nil {
				info.batchBytes = min(max(n, minBatchBytes), maxBatchBytes)
			}
		case "cleanup.policy":
			info.compacted = strings.Contains(value, "compact")
		case "message.format.version":
			info.oldFormat = strings.HasPrefix(value, "0.") && !strings.HasPrefix(value, "0.11")
		}
	}
	return info, nil
}

// retentionOfCreateTime returns retention.ms if it applies to the timestamps that producers give, and otherwise -1.
func retentionOfCreateTime(configs []kadm.Config) int64 {
	values := map[string]string{}
	for _, config := range configs {
		values[config.Key] = config.MaybeValue()
	}
	ms, err := strconv.ParseInt(values["retention.ms"], 10, 64)
	if err != nil || !strings.Contains(values["cleanup.policy"], "delete") ||
		values["message.timestamp.type"] == "LogAppendTime" {
		return -1
	}
	return ms
}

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
			return 0, connect.TopicError(topic, err)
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
