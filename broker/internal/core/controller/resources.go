package controller

import (
	"context"
	"strings"

	"gregor/internal/limits/quota"
)

// ResourceKind is a kind of things that have a configuration and need not exist otherwise, named as its parent in the tree.
type ResourceKind string

// Kinds of resources. Kafka's own schema has neither, since its ZooKeeper mode ended before them: the paths follow its others.
const (
	Groups        ResourceKind = "groups"
	ClientMetrics ResourceKind = "client-metrics"
)

func (k ResourceKind) path() string { return "/config/" + string(k) }

func (k ResourceKind) contains(path string) bool { return strings.HasPrefix(path, k.path()+"/") }

// ConfigPath is the configuration node of the resource with that name.
func (k ResourceKind) ConfigPath(name string) string { return k.path() + "/" + quota.Sanitize(name) }

// Resources returns the keys of all resources of a kind that have any, by name.
func (c *Controller) Resources(ctx context.Context, kind ResourceKind) (map[string]map[string]string, error) {
	nodes, err := c.children(ctx, kind.path())
	if err != nil {
		return nil, err
	}
	all := make(map[string]map[string]string, len(nodes))
	for _, node := range nodes {
		path := kind.path() + "/" + node
		name, err := quota.Desanitize(node)
		if err != nil {
			return nil, at(path, err)
		}
		own, _, err := c.readConfig(ctx, path)
		if c.unreadable("settings are left out, they cannot be read", err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if len(own) > 0 {
			all[name] = own
		}
	}
	return all, nil
}
