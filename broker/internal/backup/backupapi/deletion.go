package backupapi

import (
	"context"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/internal/config"
	"gregor/internal/limits/backoff"
	"gregor/internal/protocol"
)

// lastMomentTimeout is how long the bucket may delay the deletion of a topic.
const lastMomentTimeout = 3 * time.Second

func (s *Service) prepareDeletion(
	ctx context.Context, req api.Request, planned protocol.PlannedDeletion,
) (point protocol.RestorePoint, _ error) {
	if status := s.config.Backups.Status(); !s.enabled() || status.Scope != config.ScopeAll || status.Newest.IsZero() {
		return point, nil
	}
	for _, name := range api.Distinct(planned.Topics) {
		t := s.config.Catalog.ByName(name)
		if t != nil && t.Config().BackupEnable && !t.Config().Restoring && req.May(api.Delete, api.Topic(name)) {
			point.Topics = append(point.Topics, name)
		}
	}
	if len(point.Topics) == 0 {
		return point, nil
	}
	if planned.Store {
		point.Stale = !s.storeMoment(ctx)
	}
	point.Moment = s.config.Backups.Status().Newest
	return point, nil
}

// storeMoment tries more than once, because a round fails while any partition changes its leader.
func (s *Service) storeMoment(ctx context.Context) (stored bool) {
	ctx, cancel := context.WithTimeout(ctx, lastMomentTimeout)
	defer cancel()
	var pause backoff.Backoff
	for s.config.Backups.StoreMoment(ctx) != nil {
		if backoff.Sleep(ctx, pause.Next(100*time.Millisecond, time.Second)) != nil {
			return false
		}
	}
	return true
}
