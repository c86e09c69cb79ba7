package configsync

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"

	"gregor/broker/internal/core/controller"
	"gregor/internal/limits/quota"
)

// Resources mirrors the configurations of groups or of client metrics subscriptions, by name. Such a resource exists
// for as long as it has keys.
type Resources struct {
	*Mirror
	kind   controller.ResourceKind
	accept Accept

	mu     sync.Mutex
	byName map[string]Keys
}

// Accept is like Apply for a resource. If it reports false, the resource is treated as having no keys.
type Accept func(name string, keys Keys) bool

// LoadResources reads all resources of a kind. Accept may be nil.
func LoadResources(
	ctx context.Context, control *controller.Controller, kind controller.ResourceKind, accept Accept,
	logger *slog.Logger,
) (*Resources, error) {
	list := func(ctx context.Context) (map[string]Keys, error) {
		byName, err := control.Resources(ctx, kind)
		byPath := make(map[string]Keys, len(byName))
		for name, keys := range byName {
			byPath[kind.ConfigPath(name)] = keys
		}
		return byPath, err
	}
	r := &Resources{kind: kind, accept: accept, byName: map[string]Keys{}}
	var err error
	if r.Mirror, err = Load(ctx, control, list, r.applyNode, logger); err != nil {
		return nil, fmt.Errorf("reading the configurations of %s: %w", kind, err)
	}
	return r, nil
}

// Alter is Update for the resource with that name.
func (r *Resources) Alter(ctx context.Context, name string, validateOnly bool, edit Edit) error {
	return r.Update(ctx, r.kind.ConfigPath(name), validateOnly, edit)
}

// Keys returns the keys of a resource, which must not be modified.
func (r *Resources) Keys(name string) Keys {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.byName[name]
}

// Names returns the names of the resources, sorted.
func (r *Resources) Names() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.byName))
}

func (r *Resources) applyNode(path string, keys Keys) {
	name, err := quota.Desanitize(strings.TrimPrefix(path, r.kind.ConfigPath("")))
	if err != nil {
		return // no resource has this path
	}
	accepted := r.accept == nil || r.accept(name, keys)
	r.mu.Lock()
	defer r.mu.Unlock()
	if accepted && len(keys) > 0 {
		r.byName[name] = keys
	} else {
		delete(r.byName, name)
	}
}
