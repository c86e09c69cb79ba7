package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/admin/consequence"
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
	described, err := DescribeSettings(ctx, c, from, kmsg.ConfigResourceTypeTopic, topics,
		MinISRKey, LeaderListKey, FollowerListKey)
	all := make(map[string]Replication, len(described))
	for topic, keys := range described {
		minISR, _ := strconv.Atoi(keys[MinISRKey].Value)
		all[topic] = Replication{minISR, keys[MinISRKey].Own, map[string]string{
			LeaderListKey: keys[LeaderListKey].Value, FollowerListKey: keys[FollowerListKey].Value,
		}}
	}
	return all, err
}

// Setting is the value that a key has.
type Setting struct {
	Value string
	Own   bool // the topic, group or broker does not inherit it
}

// DescribeSettings returns settings by resource and key. It omits the topics that do not exist.
func DescribeSettings(
	ctx context.Context, c Cluster, from Target, kind kmsg.ConfigResourceType, names []string, keys ...string,
) (map[string]map[string]Setting, error) {
	if len(names) == 0 {
		return nil, nil
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range names {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kind, ResourceName: name, ConfigNames: keys,
		})
	}
	resp, err := request[*kmsg.DescribeConfigsResponse](ctx, c, from, req)
	if err != nil {
		return nil, err
	}
	all := make(map[string]map[string]Setting, len(names))
	for _, r := range resp.Resources {
		if r.ErrorCode != 0 {
			err = cmp.Or(err, resourceError(r.ResourceType, r.ResourceName, r.ErrorCode, r.ErrorMessage))
			continue
		}
		all[r.ResourceName] = make(map[string]Setting, len(keys))
		for _, e := range r.Configs {
			own := e.Source == kmsg.ConfigSourceDynamicTopicConfig || e.Source == kmsg.ConfigSourceGroupConfig ||
				e.Source == kmsg.ConfigSourceDynamicBrokerConfig && kind == kmsg.ConfigResourceTypeBroker
			all[r.ResourceName][e.Name] = Setting{*cmp.Or(e.Value, new("")), own}
		}
	}
	return all, err
}

// ScopeOf returns the scope of the settings of a topic, a group or a broker.
func ScopeOf(kind kmsg.ConfigResourceType) consequence.Scope {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		return consequence.Topic
	case kmsg.ConfigResourceTypeGroupConfig:
		return consequence.Group
	}
	return consequence.Broker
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

// ChangeSettings changes topics or groups, or only validates the changes. Those without keys are not sent.
func ChangeSettings(ctx context.Context, c Cluster, validateOnly bool, changes ...SettingsChange) error {
	changes = slices.DeleteFunc(slices.Clone(changes), func(c SettingsChange) bool { return len(c.Configs) == 0 })
	var to Target
	if len(changes) > 0 && changes[0].ResourceType == kmsg.ConfigResourceTypeTopic {
		to.Role = Controller // the others may not know a new topic yet
	}
	return sendSettings(ctx, c, to, validateOnly, nil, changes)
}

// alterSettings ignores a topic that has just been deleted.
func alterSettings(ctx context.Context, c Cluster, to Target, changes ...SettingsChange) error {
	return sendSettings(ctx, c, to, false, kerr.UnknownTopicOrPartition, changes)
}

func sendSettings(
	ctx context.Context, c Cluster, to Target, validateOnly bool, ignored error, changes []SettingsChange,
) error {
	for chunk := range slices.Chunk(changes, ChangesPerRequest) {
		req := &kmsg.IncrementalAlterConfigsRequest{Resources: chunk, ValidateOnly: validateOnly}
		resp, err := request[*kmsg.IncrementalAlterConfigsResponse](ctx, c, to, req)
		if err != nil {
			return err
		}
		for _, r := range resp.Resources {
			if err := ResponseError(r.ErrorCode, r.ErrorMessage); err != nil && !errors.Is(err, ignored) {
				return ResourceError{r.ResourceType, r.ResourceName, err}
			}
		}
	}
	return nil
}

// ResourceError is a broker's error for one topic, group or broker of a request.
type ResourceError struct {
	Kind kmsg.ConfigResourceType
	Name string
	Err  error
}

func (e ResourceError) Error() string {
	return fmt.Sprintf("%s %q: %v", strings.TrimSuffix(strings.ToLower(e.Kind.String()), "_config"), e.Name, e.Err)
}

func (e ResourceError) Unwrap() error { return e.Err }

// resourceError ignores a topic that has just been deleted.
func resourceError(kind kmsg.ConfigResourceType, name string, code int16, message *string) error {
	if code == 0 || code == kerr.UnknownTopicOrPartition.Code {
		return nil
	}
	return ResourceError{kind, name, ResponseError(code, message)}
}
