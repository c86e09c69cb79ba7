package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/topickey"
)

// lastingSettings keep old records from being deleted again at once, and their timestamps from being replaced.
func lastingSettings() map[string]string {
	return map[string]string{
		"retention.ms": "-1", "retention.bytes": "-1", "cleanup.policy": "delete",
		"message.timestamp.type": "CreateTime",
	}
}

// passingSettings admit whatever the original topic has admitted. They are removed when the restore is complete.
func (r *Restore) passingSettings() map[string]string {
	unlimited := strconv.Itoa(math.MaxInt64)
	settings := map[string]string{
		topickey.Restoring: "true", "max.message.bytes": strconv.Itoa(math.MaxInt32),
		"message.timestamp.before.max.ms": unlimited, "message.timestamp.after.max.ms": unlimited,
	}
	if r.Hidden {
		settings[topickey.ReadEnabled] = "false"
		settings["message.timestamp.type"] = "CreateTime" // delayed delivery could not be turned on again with it
	}
	return settings
}

// Restore makes a new topic whose records have given offsets. Only gregor allows that. Its partitions are filled one
// after the other.
type Restore struct {
	Cluster Cluster
	Topic   string
	Timeout time.Duration // of one attempt to write
	// Hidden keeps clients from seeing the topic until Finish. Only a broker can fill such a topic.
	Hidden bool

	id [16]byte
	// leaders are by partition. One lookup serves all of them, because its cost grows with their number.
	leaders map[int32]int32
}

// ID returns that of the topic, once it is created.
func (r *Restore) ID() [16]byte { return r.id }

// Validate returns the error that Create would.
func (r *Restore) Validate(ctx context.Context, partitions int, replicas int16) error {
	_, err := r.create(ctx, partitions, replicas, true)
	return err
}

// Create creates the topic, which refuses other writes until Finish.
func (r *Restore) Create(ctx context.Context, partitions int, replicas int16) (err error) {
	r.id, err = r.create(ctx, partitions, replicas, false)
	return err
}

func (r *Restore) create(ctx context.Context, partitions int, replicas int16, validateOnly bool) (id [16]byte, _ error) {
	topic := kmsg.CreateTopicsRequestTopic{Topic: r.Topic, NumPartitions: int32(partitions), ReplicationFactor: replicas}
	settings := lastingSettings()
	maps.Copy(settings, r.passingSettings())
	for key, value := range settings {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics, req.ValidateOnly = []kmsg.CreateTopicsRequestTopic{topic}, validateOnly
	resp, err := request[*kmsg.CreateTopicsResponse](ctx, r.Cluster, Target{Role: Controller}, req)
	if err == nil && len(resp.Topics) != 1 {
		err = kerr.UnknownServerError
	}
	if err == nil {
		err = ResponseError(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
	}
	switch {
	case errors.Is(err, kerr.TopicAlreadyExists) && r.Hidden:
		return id, fmt.Errorf("topic %q exists, and restore never writes to an existing topic; name a new one with --as. "+
			"If a client has created it again after its deletion, stop its producers and consumers and delete the "+
			"topic first, then repeat this command with the same time", r.Topic)
	case errors.Is(err, kerr.TopicAlreadyExists):
		return id, fmt.Errorf("topic %q exists, and restore never writes to an existing topic; name a new one with --as",
			r.Topic)
	case err != nil:
		return id, fmt.Errorf("creating topic %q: %w", r.Topic, err)
	}
	return resp.Topics[0].TopicID, nil
}

// Finish makes it an ordinary topic.
func (r *Restore) Finish(ctx context.Context) error {
	topic := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: r.Topic}
	for key := range r.passingSettings() {
		topic.Configs = append(topic.Configs,
			kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: kmsg.IncrementalAlterConfigOpDelete})
	}
	r.leaders = nil                    // the request has only the name, so a new lookup must show that it is still this topic's
	first := restoreTarget{Restore: r} // whose leader knows the topic, however new it is
	return first.onLeader(ctx, func(ctx context.Context, leader Target) (again bool, _ error) {
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		req.Resources = append(req.Resources, topic)
		resp, err := request[*kmsg.IncrementalAlterConfigsResponse](ctx, r.Cluster, leader, req)
		if err != nil {
			return mayPass(err), err
		}
		if len(resp.Resources) != 1 {
			return false, kerr.UnknownServerError
		}
		err = ResponseError(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
		return mayPass(err), err
	})
}
