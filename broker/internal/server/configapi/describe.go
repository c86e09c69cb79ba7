package configapi

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/server/dynconfig"
	"gregor/internal/config"
)

// DescribeConfigs (key 32), versions 0 to 4.
//
//   - Each resource fails by itself. The broker with the empty name has the dynamic defaults of the cluster.
//   - A null or empty list of keys means all keys. Unknown keys are left out.
//   - A repeated resource is described once; otherwise a small request could ask for a response of any size.
//   - v1 has sources and synonyms instead of is_default, and v3 has types and documentation. Synonyms and
//     documentation are sent on request.

func (h *Handlers) handleDescribe(ctx context.Context, req api.Request, r *kmsg.DescribeConfigsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeConfigsResponse()
	seen := make(map[resource]bool, len(r.Resources))
	for i := range r.Resources {
		in := &r.Resources[i]
		out := kmsg.NewDescribeConfigsResponseResource()
		out.ResourceType, out.ResourceName = in.ResourceType, in.ResourceName
		var entries []config.Entry
		err := duplicateResource()
		if res := (resource{in.ResourceType, in.ResourceName}); !seen[res] {
			seen[res] = true
			err = res.authorize(req, api.DescribeConfigs)
		}
		if err == nil {
			entries, err = h.describeResource(ctx, in)
		}
		out.ErrorCode = kafkaerr.Code(err)
		out.ErrorMessage = new(string) // Kafka sends an empty message, not null
		if text := kafkaerr.Message(err); text != nil {
			out.ErrorMessage = text
		}
		out.Configs = make([]kmsg.DescribeConfigsResponseResourceConfig, 0, len(entries))
		for j := range entries {
			out.Configs = append(out.Configs, describedConfig(r, &entries[j]))
		}
		resp.Resources = append(resp.Resources, out)
	}
	return resp
}

func (h *Handlers) describeResource(
	ctx context.Context, in *kmsg.DescribeConfigsRequestResource,
) ([]config.Entry, error) {
	names := in.ConfigNames
	if len(names) == 0 {
		names = nil
	}
	switch in.ResourceType {
	case kmsg.ConfigResourceTypeTopic:
		t, err := h.topic(in.ResourceName)
		if err != nil {
			return nil, err
		}
		return TopicInForce(t.Config(), h.describeTopic(t.Overrides(), names)), nil
	case kmsg.ConfigResourceTypeBroker:
		if in.ResourceName == "" {
			keys, err := h.Settings.Stored(ctx, dynconfig.AllBrokers)
			return h.describeDefaults(keys, names), err
		}
		const mismatch = "Unexpected broker id, expected %d or empty string, but received %s"
		if err := h.checkNodeID(in.ResourceName, "Broker id", mismatch); err != nil {
			return nil, err
		}
		return h.describeBroker(names), nil
	case kmsg.ConfigResourceTypeClientMetrics:
		if in.ResourceName == "" {
			return nil, kafkaerr.New(kerr.InvalidRequest, "Client metrics subscription name must not be empty")
		}
		return config.DescribeClientMetrics(h.ClientMetrics.Keys(in.ResourceName), names), nil
	case kmsg.ConfigResourceTypeGroupConfig:
		if in.ResourceName == "" {
			return nil, kafkaerr.New(kerr.InvalidRequest, "Group name must not be empty")
		}
		return h.Settings.Current().DescribeGroup(h.Groups.Keys(in.ResourceName), names), nil
	case kmsg.ConfigResourceTypeBrokerLogger:
		if in.ResourceName == "" {
			return nil, kafkaerr.New(kerr.InvalidRequest, "Broker id must not be empty")
		}
		const mismatch = "Unexpected broker id, expected %d but received %s"
		if err := h.checkNodeID(in.ResourceName, "Broker id", mismatch); err != nil {
			return nil, err
		}
		return h.describeLoggers(names), nil
	}
	return nil, kerr.InvalidRequest
}

// describeTopic marks gregor's own keys as read-only, although they can be changed, because MirrorMaker 2 copies all
// other settings. A copy with these would deliver records a second time or reject writes, and Kafka refuses them.
func (h *Handlers) describeTopic(overrides map[string]string, names []string) []config.Entry {
	entries := h.Settings.Current().DescribeTopic(overrides, names)
	for i := range entries {
		entries[i].ReadOnly = strings.HasPrefix(entries[i].Name, "gregor.")
	}
	return entries
}

// describeBroker describes this broker.
func (h *Handlers) describeBroker(names []string) []config.Entry {
	current := h.Settings.Current()
	entries := current.DescribeBroker(names)
	h.brokerInForce(current, entries)
	return entries
}

// describeDefaults describes the dynamic defaults of the cluster.
func (h *Handlers) describeDefaults(keys configsync.Keys, names []string) []config.Entry {
	var entries []config.Entry
	for _, e := range h.Settings.Current().DescribeBroker(slices.Collect(maps.Keys(keys))) {
		if names != nil && !slices.Contains(names, e.Name) || len(keys) == 0 {
			continue
		}
		value := keys[e.Name]
		e.Value, e.Source = &value, config.SourceDynamicDefault
		if e.Sensitive {
			e.Value = nil
		}
		e.Synonyms = []config.Synonym{{Name: e.Name, Value: e.Value, Source: e.Source}}
		entries = append(entries, e)
	}
	return entries
}

func describedConfig(r *kmsg.DescribeConfigsRequest, e *config.Entry) kmsg.DescribeConfigsResponseResourceConfig {
	out := kmsg.NewDescribeConfigsResponseResourceConfig()
	out.Name, out.Value = e.Name, e.Value
	out.ReadOnly, out.IsSensitive = e.ReadOnly, e.Sensitive
	out.IsDefault = e.Source == config.SourceDefault
	out.Source, out.ConfigType = kmsg.ConfigSource(e.Source), kmsg.ConfigType(e.Type)
	out.ConfigSynonyms = []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{}
	if r.IncludeSynonyms {
		for _, s := range e.Synonyms {
			syn := kmsg.NewDescribeConfigsResponseResourceConfigConfigSynonym()
			syn.Name, syn.Value, syn.Source = s.Name, s.Value, kmsg.ConfigSource(s.Source)
			out.ConfigSynonyms = append(out.ConfigSynonyms, syn)
		}
	}
	if r.IncludeDocumentation {
		out.Documentation = &e.Documentation
	}
	return out
}
