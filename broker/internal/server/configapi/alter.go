package configapi

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/server/dynconfig"
	"gregor/internal/config"
)

// AlterConfigs (key 33), versions 0 to 2, replaces all keys of a resource. IncrementalAlterConfigs (key 44), versions 0
// and 1, changes single keys (KIP-339). A resource is changed as a whole or not at all, and each fails by itself. The
// broker with the empty name stands for all brokers. A change that is acknowledged is durable and in effect.

// change is like configsync.Edit. It gets the type and the effective value of a key from describe.
type change func(stored configsync.Keys, describe describeKey) (configsync.Keys, error)

func (h *Handlers) handleAlter(ctx context.Context, req api.Request, r *kmsg.AlterConfigsRequest) kmsg.Response {
	resp := kmsg.NewPtrAlterConfigsResponse()
	twice := api.Duplicates(r.Resources, func(in *kmsg.AlterConfigsRequestResource) resource {
		return resource{in.ResourceType, in.ResourceName}
	})
	for _, in := range r.Resources {
		res := resource{in.ResourceType, in.ResourceName}
		err := res.authorize(req, api.AlterConfigs)
		switch {
		case twice[res]:
			err = duplicateResource()
		case err == nil:
			err = h.replaceKeys(ctx, req, res, r.ValidateOnly, in.Configs)
		}
		out := kmsg.NewAlterConfigsResponseResource()
		out.ResourceType, out.ResourceName = in.ResourceType, in.ResourceName
		out.ErrorCode, out.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
		resp.Resources = append(resp.Resources, out)
	}
	h.AwaitNoted(ctx)
	return resp
}

func (h *Handlers) handleIncrementalAlter(
	ctx context.Context, req api.Request, r *kmsg.IncrementalAlterConfigsRequest,
) kmsg.Response {
	resp := kmsg.NewPtrIncrementalAlterConfigsResponse()
	twice := api.Duplicates(r.Resources, func(in *kmsg.IncrementalAlterConfigsRequestResource) resource {
		return resource{in.ResourceType, in.ResourceName}
	})
	for _, in := range r.Resources {
		res := resource{in.ResourceType, in.ResourceName}
		err := res.authorize(req, api.AlterConfigs)
		switch {
		case twice[res]:
			err = duplicateResource()
		case err != nil:
		case res.kind == kmsg.ConfigResourceTypeBrokerLogger:
			err = h.alterLoggers(ctx, req, res.name, in.Configs, r.ValidateOnly)
		default:
			increment := func(stored configsync.Keys, describe describeKey) (configsync.Keys, error) {
				return applyOperations(stored, in.Configs, describe)
			}
			err = h.alterAndLog(ctx, req, res, r.ValidateOnly, increment)
		}
		out := kmsg.NewIncrementalAlterConfigsResponseResource()
		out.ResourceType, out.ResourceName = in.ResourceType, in.ResourceName
		out.ErrorCode, out.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
		resp.Resources = append(resp.Resources, out)
	}
	h.AwaitNoted(ctx)
	return resp
}

func (h *Handlers) alter(ctx context.Context, req api.Request, res resource, validateOnly bool, change change) error {
	switch res.kind {
	case kmsg.ConfigResourceTypeTopic:
		return h.alterTopic(ctx, req, res.name, validateOnly, change)
	case kmsg.ConfigResourceTypeBroker:
		return h.alterBroker(ctx, req, res.name, validateOnly, change)
	case kmsg.ConfigResourceTypeClientMetrics:
		if res.name == "" {
			return kafkaerr.New(kerr.InvalidRequest, "Subscription name can't be empty")
		}
		return h.ClientMetrics.Alter(ctx, res.name, validateOnly, validated(change, func(keys configsync.Keys) error {
			_, err := config.NewClientMetrics(keys)
			return err
		}))
	case kmsg.ConfigResourceTypeGroupConfig:
		if res.name == "" {
			return kafkaerr.New(kerr.InvalidRequest, "Default group resources are not allowed.")
		}
		return h.alterGroup(ctx, req, res.name, validateOnly, change)
	}
	return kafkaerr.New(kerr.InvalidRequest, "Unknown resource type %d", res.kind)
}

func (h *Handlers) alterTopic(ctx context.Context, req api.Request, name string, validateOnly bool, change change) error {
	if name == "" {
		return kafkaerr.New(kerr.InvalidRequest, "Default topic resources are not allowed.")
	}
	if _, err := h.topic(name); kafkaerr.Code(err) == kerr.UnknownTopicOrPartition.Code {
		return kafkaerr.New(kerr.UnknownTopicOrPartition, "The topic '%s' does not exist.", name)
	} else if err != nil {
		return err
	}
	return h.AlterTopic(ctx, req, name, validateOnly, func(keys configsync.Keys) (configsync.Keys, error) {
		keys, err := change(keys, func(key string) *config.Entry {
			describe := h.Settings.Current().DescribeTopic
			if e := first(describe(keys, []string{key})); e != nil {
				return e
			}
			return first(describe(map[string]string{key: ""}, []string{key})) // a hidden key is described only if set
		})
		if err != nil {
			return nil, err
		}
		if _, err := h.Settings.Current().Topic(keys); err != nil {
			return nil, kafkaerr.New(kerr.InvalidConfig, "%s", err.Error())
		}
		return keys, nil
	})
}

func (h *Handlers) alterBroker(
	ctx context.Context, req api.Request, name string, validateOnly bool, change change,
) error {
	scope := dynconfig.AllBrokers
	if name != "" {
		scope = dynconfig.ThisBroker
		if err := h.checkNodeID(name, "Node id", "Unexpected broker id, expected %d, but received %s"); err != nil {
			return err
		}
	}
	edit := func(stored configsync.Keys, effective *config.Server) (configsync.Keys, error) {
		return change(stored, func(key string) *config.Entry { return first(effective.DescribeBroker([]string{key})) })
	}
	byName := req.Key == int16(kmsg.IncrementalAlterConfigs)
	return h.Settings.Alter(ctx, scope, validateOnly, byName, edit)
}

// validated returns the edit of a group or a subscription. Kafka allows APPEND and SUBTRACT on none of their keys.
func validated(change change, validate func(configsync.Keys) error) configsync.Edit {
	return func(stored configsync.Keys) (configsync.Keys, error) {
		keys, err := change(stored, func(string) *config.Entry { return nil })
		if err != nil {
			return nil, err
		}
		return keys, invalidResource(validate(keys))
	}
}

// invalidResource gives a *config.ResourceError its Kafka error code.
func invalidResource(err error) error {
	var wrong *config.ResourceError
	switch {
	case !errors.As(err, &wrong):
		return err
	case wrong.Request:
		return kafkaerr.New(kerr.InvalidRequest, "%s", wrong.Error())
	}
	return kafkaerr.New(kerr.InvalidConfig, "%s", wrong.Error())
}

func first(entries []config.Entry) *config.Entry {
	if len(entries) == 0 {
		return nil
	}
	return &entries[0]
}
