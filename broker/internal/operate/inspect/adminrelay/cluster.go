package adminrelay

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/internal/admin"
)

// MaxPartitions limits the partitions of one change.
const MaxPartitions = 10_000

// maxRanges limits the numbers and ranges in the selectors of one topic.
const maxRanges = 1000

// Cluster returns the cluster as a user reaches it. Like relay.Send, it refuses the requests for users and ACLs.
func Cluster(c relay.Caller) admin.Cluster { return transport{c} }

type transport struct{ caller relay.Caller }

func (t transport) Request(ctx context.Context, to admin.Target, req kmsg.Request) (_ kmsg.Response, err error) {
	switch req := req.(type) {
	case *kmsg.DescribeConfigsRequest:
		// Plans do without the settings that the user may not read, so the attempt must not be logged as a denial.
		user := t.caller.Request()
		req.Resources = slices.DeleteFunc(req.Resources, func(r kmsg.DescribeConfigsRequestResource) bool {
			return r.ResourceType == kmsg.ConfigResourceTypeTopic &&
				!user.May(api.DescribeConfigs, api.Topic(r.ResourceName))
		})
	case *kmsg.ListOffsetsRequest:
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, cluster.RequestTimeout)
		defer cancel()
	}
	switch to.Role {
	case admin.Controller:
		return relay.SendToController[kmsg.Response](ctx, t.caller, req)
	case admin.AnyBroker:
		to.Broker = t.caller.Cluster().Self
	case admin.GroupCoordinator:
		if to.Broker, err = relay.Coordinator(ctx, t.caller, coordinator.GroupKey, to.Group); err != nil {
			return nil, err
		}
	}
	if to.Broker < 0 {
		return nil, kerr.LeaderNotAvailable
	}
	return relay.Send[kmsg.Response](ctx, t.caller, to.Broker, req)
}

// Select is admin.Select for a user who needs the right op on the topics. So a preview is refused if its change would be.
func Select(ctx context.Context, c relay.Caller, op kmsg.ACLOperation, s admin.Selection) ([]admin.Partition, error) {
	tooMany := kafkaerr.New(kerr.InvalidRequest,
		"one change can have at most %d partitions; choose fewer topics or partitions at a time", MaxPartitions)
	if len(s) > MaxPartitions {
		return nil, tooMany
	}
	user := c.Request()
	for topic, lists := range s {
		if err := user.Check(op, api.Topic(topic)); err != nil {
			return nil, err
		}
		if strings.Count(strings.Join(lists, ","), ",") >= maxRanges {
			return nil, kafkaerr.New(kerr.InvalidRequest,
				"topic %.250q has more than %d partition numbers; use ranges such as 0-99", topic, maxRanges)
		}
	}
	selected, err := admin.Select(ctx, Cluster(c), s)
	if len(selected) > MaxPartitions {
		return nil, tooMany
	}
	return selected, err
}
