package configapi

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/configsync"
	"gregor/internal/admin/consequence"
	"gregor/internal/config"
	"gregor/internal/protocol/topickey"
)

const ownPrefix = "gregor."

// replaceKeys handles one resource of AlterConfigs. Tools that manage Kafka send only the keys that they know, so a key
// of gregor's that the request leaves out stays if its removal is dangerous.
func (h *Handlers) replaceKeys(
	ctx context.Context, req api.Request, res resource, validateOnly bool, given []kmsg.AlterConfigsRequestResourceConfig,
) error {
	var kept []string
	replace := func(stored configsync.Keys, describe describeKey) (configsync.Keys, error) {
		keys, err := replacement(given)
		if err != nil {
			return nil, err
		}
		omitted := maps.Clone(stored)
		maps.DeleteFunc(omitted, func(key, _ string) bool { return !strings.HasPrefix(key, ownPrefix) })
		for _, c := range given {
			delete(omitted, c.Name)
		}
		kept = slices.DeleteFunc(slices.Sorted(maps.Keys(omitted)), func(key string) bool {
			return !h.mustStay(res, key, omitted, describe)
		})
		for _, key := range kept {
			keys[key] = stored[key]
		}
		return keys, nil
	}
	err := h.alterAndLog(ctx, req, res, validateOnly, replace)
	if err == nil && !validateOnly && len(kept) > 0 {
		h.Logger.Warn("AlterConfigs has left out settings that protect records, so they are kept; add them to the "+
			"tool's settings, or remove them with gregor config set --unset",
			strings.ToLower(res.kind.String()), res.name, "keys", strings.Join(kept, ","), req.Sender())
	}
	return err
}

// mustStay reports whether it is dangerous to remove one of the omitted keys.
func (h *Handlers) mustStay(res resource, key string, omitted configsync.Keys, describe describeKey) bool {
	switch res.kind {
	case kmsg.ConfigResourceTypeTopic:
		if topickey.IsDelivery(key) { // a target without its delay would get the records early
			key = topickey.DeliverTo
		}
		return len(consequence.OfSettings(consequence.Topic, omitted, map[string]*string{key: nil})) > 0
	case kmsg.ConfigResourceTypeBroker:
		current := consequence.BrokerValues(h.Settings.Current())
		current[key] = omitted[key]
		next := map[string]*string{key: inherited(res, describe(key))}
		return len(consequence.OfSettings(consequence.Broker, current, next)) > 0
	}
	return false
}

// inherited returns the value that a broker's key has without the resource's own, or nil if that is not known.
func inherited(res resource, e *config.Entry) *string {
	if e == nil {
		return nil
	}
	for _, s := range e.Synonyms {
		if s.Source != config.SourceDynamicBroker && (s.Source != config.SourceDynamicDefault || res.name != "") {
			return s.Value
		}
	}
	return nil
}
