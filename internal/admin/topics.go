package admin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// NewTopic is a topic to create. A count of -1 leaves the choice to the broker.
type NewTopic struct {
	Name       string
	Partitions int32
	Replicas   int16
	Settings   map[string]*string
}

// Creation is the broker's response for a NewTopic.
type Creation struct {
	kmsg.CreateTopicsResponseTopic
	Err error
}

// CreateTopics creates topics with one request, or only validates them. It returns the results by name.
func CreateTopics(ctx context.Context, c Cluster, validateOnly bool, topics ...NewTopic) (map[string]Creation, error) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.ValidateOnly = validateOnly
	for _, t := range topics {
		out := kmsg.CreateTopicsRequestTopic{Topic: t.Name, NumPartitions: t.Partitions, ReplicationFactor: t.Replicas}
		for key, value := range t.Settings {
			out.Configs = append(out.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: value})
		}
		req.Topics = append(req.Topics, out)
	}
	resp, err := request[*kmsg.CreateTopicsResponse](ctx, c, Target{Role: Controller}, req)
	if err != nil {
		return nil, err
	}
	results := make(map[string]Creation, len(topics))
	for _, t := range resp.Topics {
		results[t.Topic] = Creation{t, ResponseError(t.ErrorCode, t.ErrorMessage)}
	}
	return results, nil
}

// As returns t with the counts that the broker has chosen, if it tells them.
func (t NewTopic) As(validated Creation) NewTopic {
	if validated.NumPartitions > 0 {
		t.Partitions, t.Replicas = validated.NumPartitions, validated.ReplicationFactor
	}
	return t
}
