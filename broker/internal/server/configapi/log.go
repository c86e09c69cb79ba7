package configapi

import (
	"cmp"
	"context"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/controller"
)

// alterAndLog changes one resource and logs the keys that changed, with the sender of the request.
func (h *Handlers) alterAndLog(
	ctx context.Context, req api.Request, res resource, validateOnly bool, change change,
) error {
	made := configsync.Change{Public: configsync.AllPublic}
	recorded := func(stored configsync.Keys, describe describeKey) (configsync.Keys, error) {
		edit := func(keys configsync.Keys) (configsync.Keys, error) { return change(keys, describe) }
		return made.Record(edit)(stored)
	}
	if err := h.alter(ctx, req, res, validateOnly, recorded); err != nil || validateOnly {
		return err
	}
	by := req.Sender()
	switch res.kind {
	case kmsg.ConfigResourceTypeTopic:
		made.Log(h.Logger, "topic configuration changed", slog.String("topic", res.name), by)
	case kmsg.ConfigResourceTypeBroker:
		made.Public = h.Settings.IsPublic
		name := cmp.Or(res.name, controller.ClusterDefault)
		made.Log(h.Logger, "broker configuration changed", slog.String("broker", name), by)
	case kmsg.ConfigResourceTypeGroupConfig:
		made.Log(h.Logger, "group configuration changed", slog.String("group", res.name), by)
	case kmsg.ConfigResourceTypeClientMetrics:
		made.Log(h.Logger, "client metrics subscription changed", slog.String("subscription", res.name), by)
	}
	return nil
}

func (h *Handlers) logLevels(req api.Request, node string, ops []operation) {
	made := configsync.Change{Before: configsync.Keys{}, After: configsync.Keys{}, Public: configsync.AllPublic}
	for _, op := range ops {
		made.Before[op.Name] = ""
		if op.Op == kmsg.IncrementalAlterConfigOpSet {
			made.After[op.Name] = *op.Value
		}
	}
	made.Log(h.Logger, "log levels changed", slog.String("broker", node), req.Sender())
}
