package configapi

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
)

// ListConfigResources (key 74), versions 0 and 1, lists the resources whose configuration can be described. v0 lists
// only client metrics subscriptions (KIP-714). v1 names the types, and none means all (KIP-1142).

func (h *Handlers) handleList(_ context.Context, req api.Request, r *kmsg.ListConfigResourcesRequest) kmsg.Response {
	resp := kmsg.NewPtrListConfigResourcesResponse()
	resp.ConfigResources = []kmsg.ListConfigResourcesResponseConfigResource{}
	if err := req.Check(api.DescribeConfigs, api.Cluster()); err != nil {
		resp.ErrorCode = kafkaerr.Code(err)
		return resp
	}
	known := []int8{
		int8(kmsg.ConfigResourceTypeTopic), int8(kmsg.ConfigResourceTypeBroker),
		int8(kmsg.ConfigResourceTypeBrokerLogger),
		int8(kmsg.ConfigResourceTypeClientMetrics), int8(kmsg.ConfigResourceTypeGroupConfig),
	}
	kinds := r.ResourceTypes
	switch {
	case r.Version == 0:
		kinds = []int8{int8(kmsg.ConfigResourceTypeClientMetrics)}
	case len(kinds) == 0:
		kinds = known
	}
	for _, kind := range known {
		if !slices.Contains(kinds, kind) {
			continue
		}
		for _, name := range h.resourceNames(kmsg.ConfigResourceType(kind)) {
			out := kmsg.NewListConfigResourcesResponseConfigResource()
			out.Name, out.Type = name, kind
			resp.ConfigResources = append(resp.ConfigResources, out)
		}
	}
	for _, kind := range kinds {
		if !slices.Contains(known, kind) {
			resp.ConfigResources, resp.ErrorCode = resp.ConfigResources[:0], kerr.UnsupportedVersion.Code
		}
	}
	return resp
}

// resourceNames returns the resources of one type. Groups and subscriptions are listed if they have keys.
func (h *Handlers) resourceNames(kind kmsg.ConfigResourceType) (names []string) {
	switch kind {
	case kmsg.ConfigResourceTypeTopic:
		names = topicNames(h.Catalog)
	case kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger:
		for _, id := range h.Cluster.Snapshot().IDs() {
			names = append(names, controller.BrokerName(id))
		}
	case kmsg.ConfigResourceTypeClientMetrics:
		names = h.ClientMetrics.Names()
	case kmsg.ConfigResourceTypeGroupConfig:
		names = h.Groups.Names()
	}
	return names
}
