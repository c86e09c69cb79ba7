package remote

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/mirror/progress"
)

// GroupSettings returns the matching groups that have keys of their own, or whose keys the link's user may not read.
func (c *Client) GroupSettings(ctx context.Context, match func(string) bool) ([]progress.GroupSettings, error) {
	all, err := Ask(ctx, c, progress.AskGroupSettings, struct{}{}, "DESCRIBE_CONFIGS on the groups")
	if !errors.Is(err, peers.ErrUnsupported) {
		return slices.DeleteFunc(all, func(g progress.GroupSettings) bool { return !match(string(g.Group)) }), err
	}
	ids, err := c.configurableGroups(ctx, match)
	if err != nil {
		return nil, err
	}
	for chunk := range slices.Chunk(ids, topicsPerRequest) {
		some, err := c.describeGroupSettings(ctx, chunk)
		if err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

// configurableGroups returns the groups that have keys. That takes Kafka 4.1 and DESCRIBE_CONFIGS on the cluster;
// otherwise it returns those of the types that keys apply to.
func (c *Client) configurableGroups(ctx context.Context, match func(string) bool) (ids []string, _ error) {
	const kind = int8(kmsg.ConfigResourceTypeGroupConfig)
	req := &kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{kind}}
	resp, err := request[*kmsg.ListConfigResourcesResponse](ctx, c, anyBroker, req, 1)
	if err != nil || req.Version == 0 || resp.ErrorCode != 0 {
		groups, err := c.listGroups(ctx, match, nil, func(g kmsg.ListGroupsResponseGroup) bool {
			return slices.Contains([]string{"consumer", "share", "streams"}, strings.ToLower(g.GroupType))
		})
		return slices.Collect(maps.Keys(groups)), err
	}
	for _, r := range resp.ConfigResources {
		if r.Type == kind && match(r.Name) {
			ids = append(ids, r.Name)
		}
	}
	return ids, nil
}

func (c *Client) describeGroupSettings(ctx context.Context, ids []string) (all []progress.GroupSettings, _ error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, id := range ids {
		req.Resources = append(req.Resources,
			kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: id})
	}
	resp, err := request[*kmsg.DescribeConfigsResponse](ctx, c, anyBroker, req, 4)
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Resources {
		g := progress.GroupSettings{Group: []byte(r.ResourceName), Keys: map[string]string{}}
		switch r.ErrorCode {
		case 0, kerr.InvalidRequest.Code: // groups have no keys before Kafka 4.0
		case kerr.GroupAuthorizationFailed.Code:
			g.Denied = true
		default:
			return nil, groupError(r.ResourceName, r.ErrorCode)
		}
		for _, entry := range r.Configs {
			if entry.Source == kmsg.ConfigSourceGroupConfig && entry.Value != nil {
				g.Keys[entry.Name] = *entry.Value
			}
		}
		if (g.Denied || len(g.Keys) > 0) && slices.Contains(ids, r.ResourceName) {
			all = append(all, g)
		}
	}
	return all, nil
}
