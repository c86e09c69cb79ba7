package backup

import (
	"context"
	"time"

	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/tiered/layout"
	"gregor/internal/config"
)

// clockSlack is how far the clock of the store or of another broker may differ.
const clockSlack = time.Minute

func (s *Service) mayBeContinuous() bool {
	return config.RemoteBackup.Of(s.config.Settings) && config.BackupScope.Of(s.config.Current()) != config.ScopeTiered
}

// chooseScope sets s.scope. With ScopeAuto, it keeps the one that the store has.
func (s *Service) chooseScope(ctx context.Context) (err error) {
	if scope := config.BackupScope.Of(s.config.Current()); scope != config.ScopeAuto {
		s.scope = scope
	} else if s.scope == "" {
		s.scope, err = s.objects.scope(ctx, s.started.Add(-clockSlack))
	}
	return err
}

// scope takes a store without a backup for new, unless it has had segments before a time.
func (o objects) scope(ctx context.Context, before time.Time) (string, error) {
	found, err := o.list(ctx)
	if err != nil {
		return "", err
	}
	switch x, _, err := o.firstReadable(ctx, found.numbers); {
	case err != nil:
		return "", err
	case x != nil && x.Delta == nil:
		return config.ScopeTiered, nil
	case x != nil:
		return config.ScopeAll, nil
	}
	for _, err := range o.store.List(ctx, extents.Prefix) { // its indexes are lost
		if err != nil {
			return "", err
		}
		return config.ScopeAll, nil
	}
	for object, err := range o.store.List(ctx, "") {
		if err != nil {
			return "", err
		}
		if _, isSegment := layout.ParseKey(object.Key); isSegment && object.Modified.Before(before) {
			return config.ScopeTiered, nil
		}
	}
	return config.ScopeAll, nil
}
