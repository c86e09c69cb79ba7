package quotaapi

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/controller"
	"gregor/internal/limits/quota"
)

// Store keeps a quota.Manager in step with the metadata.
type Store struct {
	// Entities mirrors the nodes of users, clients and IP addresses. The node of a user also holds SCRAM credentials.
	Entities *configsync.Mirror

	manager *quota.Manager
	logger  *slog.Logger
}

// Load gives the stored quotas to manager.
func Load(
	ctx context.Context, control *controller.Controller, manager *quota.Manager, logger *slog.Logger,
) (*Store, error) {
	list := func(ctx context.Context) (map[string]configsync.Keys, error) {
		entities, err := control.Entities(ctx)
		byPath := make(map[string]configsync.Keys, len(entities))
		for _, e := range entities {
			byPath[e.Path] = e.Keys
		}
		return byPath, err
	}
	s := &Store{manager: manager, logger: logger}
	var err error
	if s.Entities, err = configsync.Load(ctx, control, list, s.apply, logger); err != nil {
		return nil, fmt.Errorf("reading the quotas: %w", err)
	}
	return s, nil
}

// Routes returns the routes of the requests.
func (s *Store) Routes() []api.Route {
	return []api.Route{
		{Key: kmsg.DescribeClientQuotas, MaxVersion: 1, Handle: api.Respond(s.handleDescribe)},
		{Key: kmsg.AlterClientQuotas, MaxVersion: 1, Handle: api.Respond(s.handleAlter)},
	}
}

func (s *Store) apply(path string, keys configsync.Keys) {
	entity, err := quota.EntityAt(path)
	if err != nil {
		s.logger.Warn("settings of an entity cannot be read and have no effect", "path", path, "error", err)
		return
	}
	values := quota.Values{}
	for key, text := range keys {
		kind, ok := quota.KindOf(key)
		if !ok {
			continue // such as SCRAM credentials
		}
		v, err := strconv.ParseFloat(text, 64)
		if problem := kind.Problem(v); err != nil || problem != "" {
			s.logger.Warn("quota is not valid and has no effect",
				"path", path, "key", key, "value", text, "problem", problem)
			continue
		}
		values[key] = v
	}
	s.manager.Set(entity, values)
}
