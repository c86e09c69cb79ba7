package topology

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
)

// The keys of a topic that concern replication.
const (
	MinISRKey            = "min.insync.replicas"
	LeaderThrottledKey   = "leader.replication.throttled.replicas"
	FollowerThrottledKey = "follower.replication.throttled.replicas"
)

// Settings are the values of those keys for one topic.
type Settings struct {
	MinISR int
	// OwnMinISR means that the topic sets the value itself, so that a setting of the brokers does not change it.
	OwnMinISR bool
	// Throttled has the lists of throttled replicas that are not empty, by key.
	Throttled map[string]string
}

// ReadSettings returns the settings of the topics that still exist.
func ReadSettings(ctx context.Context, s *admin.Session, topics []string) (map[string]Settings, error) {
	return readSettings(ctx, s.Client, topics)
}

// Settings is ReadSettings for all topics, after Probe. It asks a broker that is up: the client might wait for another.
func (c *Cluster) Settings(ctx context.Context, s *admin.Session) (map[string]Settings, error) {
	if i := slices.IndexFunc(c.Brokers, func(b Broker) bool { return b.State == Up }); i >= 0 {
		return readSettings(ctx, s.Client.Broker(int(c.Brokers[i].ID)), c.Topics())
	}
	return ReadSettings(ctx, s, c.Topics())
}

func readSettings(ctx context.Context, broker kmsg.Requestor, topics []string) (map[string]Settings, error) {
	all := make(map[string]Settings, len(topics))
	if len(topics) == 0 {
		return all, nil
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	keys := []string{MinISRKey, LeaderThrottledKey, FollowerThrottledKey}
	for _, topic := range topics {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: keys,
		})
	}
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Resources {
		switch err := kerr.ErrorForCode(r.ErrorCode); {
		case err == nil:
			all[r.ResourceName] = parseSettings(r.Configs)
		case !errors.Is(err, kerr.UnknownTopicOrPartition):
			return nil, fmt.Errorf("topic %q: %w", r.ResourceName, admin.BrokerError(err, *cmp.Or(r.ErrorMessage, new(""))))
		}
	}
	return all, nil
}

func parseSettings(configs []kmsg.DescribeConfigsResponseResourceConfig) Settings {
	settings := Settings{Throttled: map[string]string{}}
	for _, c := range configs {
		switch value := *cmp.Or(c.Value, new("")); {
		case c.Name == MinISRKey:
			settings.MinISR, _ = strconv.Atoi(value) // 0 stands for unknown
			settings.OwnMinISR = c.Source == kmsg.ConfigSourceDynamicTopicConfig
		case value != "" && (c.Name == LeaderThrottledKey || c.Name == FollowerThrottledKey):
			settings.Throttled[c.Name] = value
		}
	}
	return settings
}
