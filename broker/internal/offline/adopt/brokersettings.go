package adopt

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"gregor/broker/internal/core/controller"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/meta/kraft"
)

// brokerScope is one of the two places that hold dynamic settings for a broker.
type brokerScope struct {
	name   string // Kafka's resource name: the broker id, or "" for all brokers
	path   string
	source config.Source
}

// brokerScopes returns the scopes in order of precedence.
func brokerScopes(node int32) []brokerScope {
	return []brokerScope{
		{strconv.Itoa(int(node)), meta.BrokerConfigPath(node), config.SourceDynamicBroker},
		{"", meta.DefaultBrokerConfigPath, config.SourceDynamicDefault},
	}
}

// isLogSetting reports whether a dynamic broker setting decides how records are stored and kept. These settings move
// with the data. The others describe a machine or a cluster, such as listeners and min.insync.replicas.
func isLogSetting(key string) bool {
	ofLog := strings.HasPrefix(key, "log.") || strings.HasPrefix(key, "compression.") || key == "message.max.bytes"
	return ofLog && key != "log.cleaner.threads" && !config.IsFixed(key) && config.WithoutEffect(key) == ""
}

// planBrokerSettings imports the dynamic log settings, from which topics inherit their retention.
func (in *inspection) planBrokerSettings() (err error) {
	p := in.plan
	var layers []config.Layer
	for _, scope := range brokerScopes(p.NodeID) {
		keys := map[string]string{}
		if in.image != nil {
			maps.Copy(keys, in.image.Configs[kraft.Resource{Type: kraft.BrokerResource, Name: scope.name}])
		}
		maps.Copy(keys, in.Configs.brokers[scope.name])
		for _, key := range sortedKeys(keys) {
			if isLogSetting(key) {
				p.Notes = append(p.Notes, fmt.Sprintf("dynamic broker setting %s=%s is imported", key, keys[key]))
				continue
			}
			if key != "min.insync.replicas" || keys[key] != "1" { // every new cluster has this one
				p.Lost = append(p.Lost, fmt.Sprintf("broker setting %s (of broker %q) was changed at run time; put it into server.properties", key, scope.name))
			}
			delete(keys, key)
		}
		if len(keys) > 0 {
			p.brokerSettings = append(p.brokerSettings, controller.Entity{Path: scope.path, Keys: keys})
			layers = append(layers, config.Layer{Origin: "Kafka's dynamic broker settings", Source: scope.source, Values: keys})
		}
	}
	if in.server, _, err = config.NewServer(in.Settings...); err != nil {
		return err
	}
	server, _, err := config.NewServer(append(layers, in.Settings...)...)
	if err != nil {
		p.block(fmt.Sprintf("%v; correct it with kafka-configs.sh while Kafka runs", err))
		return nil
	}
	in.server = server
	return nil
}

// logSettingsAt reads the dynamic log settings of one scope for an export.
func logSettingsAt(ctx context.Context, tree meta.Tree, path string) (map[string]string, error) {
	keys, err := settingsAt(ctx, tree, path)
	maps.DeleteFunc(keys, func(key, _ string) bool { return !isLogSetting(key) })
	return keys, err
}

// settingsAt reads a configuration node, which may be missing or empty.
func settingsAt(ctx context.Context, tree meta.Tree, path string) (map[string]string, error) {
	data, _, err := tree.Get(ctx, path)
	if errors.Is(err, meta.ErrNoNode) || err == nil && len(data) == 0 {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	keys, err := meta.DecodeConfig(data)
	if err != nil {
		return nil, fmt.Errorf("metadata node %s: %w", path, err)
	}
	return keys, nil
}
