package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The keys of a topic that concern replication.
const (
	MinISRKey       = "min.insync.replicas"
	LeaderListKey   = "leader.replication.throttled.replicas"
	FollowerListKey = "follower.replication.throttled.replicas"
)

// Replication has the values of those keys for one topic.
type Replication struct {
	MinISR int // 0 if it is unknown
	// OwnMinISR means that the topic sets the value itself, so that a setting of the brokers does not change it.
	OwnMinISR bool

	throttled map[string]string // the lists of replicas, by key
}

// ReadReplication returns the settings of the topics that still exist. With an error, it returns those that it could read.
func ReadReplication(ctx context.Context, c Cluster, from Target, topics []string) (map[string]Replication, error) {
	described, err := describeSettings(ctx, c, from, topics, MinISRKey, LeaderListKey, FollowerListKey)
	all := make(map[string]Replication, len(described))
	for topic, keys := range described {
		minISR, _ := strconv.Atoi(keys[MinISRKey].value)
		all[topic] = Replication{minISR, keys[MinISRKey].own, map[string]string{
			LeaderListKey: keys[LeaderListKey].value, FollowerListKey: keys[FollowerListKey].value,
		}}
	}
	return all, err
}

type setting struct {
	value string
	own   bool // the topic does not inherit it
}

// describeSettings returns settings by topic and key.
func describeSettings(
	ctx context.Context, c Cluster, from Target, topics []string, keys ...string,
) (map[string]map[string]setting, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, topic := range topics {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: keys,
		})
	}
	resp, err := request[*kmsg.DescribeConfigsResponse](ctx, c, from, req)
	if err != nil {
		return nil, err
	}
	all := make(map[string]map[string]setting, len(topics))
	for _, r := range resp.Resources {
		if r.ErrorCode != 0 {
			err = cmp.Or(err, resourceError(r.ResourceType, r.ResourceName, r.ErrorCode, r.ErrorMessage))
			continue
		}
		all[r.ResourceName] = make(map[string]setting, len(keys))
		for _, e := range r.Configs {
			all[r.ResourceName][e.Name] = setting{*cmp.Or(e.Value, new("")), e.Source == kmsg.ConfigSourceDynamicTopicConfig}
		}
	}
	return all, err
}

// SettingsChange is the part of an IncrementalAlterConfigs request for one topic, group or broker.
type SettingsChange = kmsg.IncrementalAlterConfigsRequestResource

// NewSettingsChange sets the keys to the values, and removes those whose value is nil.
func NewSettingsChange(kind kmsg.ConfigResourceType, name string, values map[string]*string) SettingsChange {
	change := SettingsChange{ResourceType: kind, ResourceName: name}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		op := kmsg.IncrementalAlterConfigOpSet
		if values[key] == nil {
			op = kmsg.IncrementalAlterConfigOpDelete
		}
		change.Configs = append(change.Configs,
			kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: op, Value: values[key]})
	}
	return change
}

func alterSettings(ctx context.Context, c Cluster, to Target, changes ...SettingsChange) error {
	for chunk := range slices.Chunk(changes, ChangesPerRequest) {
		req := &kmsg.IncrementalAlterConfigsRequest{Resources: chunk}
		resp, err := request[*kmsg.IncrementalAlterConfigsResponse](ctx, c, to, req)
		if err != nil {
			return err
		}
		for _, r := range resp.Resources {
			if err := resourceError(r.ResourceType, r.ResourceName, r.ErrorCode, r.ErrorMessage); err != nil {
				return err
			}
		}
	}
	return nil
}

// resourceError ignores a topic that has just been deleted.
func resourceError(kind kmsg.ConfigResourceType, name string, code int16, message *string) error {
	if code == 0 || code == kerr.UnknownTopicOrPartition.Code {
		return nil
	}
	return fmt.Errorf("%s %q: %w", strings.ToLower(kind.String()), name, responseError(code, message))
}
