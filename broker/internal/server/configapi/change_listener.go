package configapi

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
)

// Refresher reads the configurations of one type of entity from the metadata and applies them.
type Refresher interface {
	// Refresh reads the node at path.
	Refresh(ctx context.Context, path string) error
	// RefreshAll reads all nodes.
	RefreshAll(ctx context.Context) error
}

// ChangeListener applies the changes that the notifications in /config/changes announce, and deletes old notifications.
// All exported fields must be set. It is used by one goroutine at a time.
type ChangeListener struct {
	Tree       meta.Tree
	Controller *controller.Controller
	Logger     *slog.Logger
	Now        func() time.Time
	// PauseCleanup pauses retention and compaction from the first read after a Reset until all is read.
	PauseCleanup func(paused bool)

	Brokers, Topics, Entities, Groups, ClientMetrics Refresher

	notifications *metatree.Notifications // nil until Follow has succeeded
	inSync        bool                    // no notification has been missed
}

// Reset makes the next Follow read every configuration. Notifications may have come and gone during a lost session.
func (l *ChangeListener) Reset() { l.inSync = false }

// Follow applies what has changed since its last successful call, and returns the topics that notifications named. The
// first call reads every configuration, so nothing is missed if the caller watches /config/changes by then.
func (l *ChangeListener) Follow(ctx context.Context) (topics []string, err error) {
	if err := l.Controller.SameCluster(ctx); err != nil {
		return nil, err // in an emptied tree every key would seem to be at its default, and retention would follow
	}
	notifications := cmp.Or(l.notifications, &metatree.Notifications{Parent: meta.ConfigChangesPath})
	fresh, done, err := notifications.Fresh(ctx, l.Tree)
	if err != nil {
		return nil, err
	}
	// Notifications also count after a Reset. They give the order of the changes, and may name a topic whose
	// configuration has been read but which is not in the catalog yet.
	if l.notifications != nil {
		l.PauseCleanup(!l.inSync)
		topics, err = l.refreshNotified(ctx, fresh)
	}
	if err == nil && !l.inSync {
		err = l.refreshAll(ctx)
	}
	if err != nil {
		return nil, err
	}
	done(l.Now())
	l.notifications, l.inSync = notifications, true
	l.PauseCleanup(false)
	notifications.DeleteOld(ctx, l.Tree, l.Now())
	return topics, nil
}

func (l *ChangeListener) refreshNotified(ctx context.Context, notifications []string) (topics []string, err error) {
	refreshed := map[string]bool{}
	for _, path := range notifications {
		data, _, err := l.Tree.Get(ctx, path)
		if errors.Is(err, meta.ErrNoNode) {
			continue // expired, and deleted by another broker
		} else if err != nil {
			return nil, err
		}
		change, err := meta.DecodeConfigChange(data)
		if err != nil {
			l.Logger.Error("notification of a changed configuration cannot be read", "node", path, "error", err)
			continue
		}
		if refreshed[change.Entity] {
			continue
		}
		refreshed[change.Entity] = true
		if err := l.skipMalformed(l.refresh(ctx, change.Entity)); err != nil {
			return nil, err
		}
		if name, ok := strings.CutPrefix(change.Entity, "topics/"); ok {
			topics = append(topics, name)
		}
	}
	return topics, nil
}

func (l *ChangeListener) refresh(ctx context.Context, entity string) error {
	path := "/config/" + entity
	switch kind, _, _ := strings.Cut(entity, "/"); kind {
	case "brokers":
		return l.Brokers.Refresh(ctx, path)
	case "topics":
		return l.Topics.Refresh(ctx, path)
	case "users", "clients", "ips":
		return l.Entities.Refresh(ctx, path)
	case string(controller.Groups):
		return l.Groups.Refresh(ctx, path)
	case string(controller.ClientMetrics):
		return l.ClientMetrics.Refresh(ctx, path)
	}
	l.Logger.Warn("configuration of an unknown kind was changed", "entity", entity)
	return nil
}

func (l *ChangeListener) refreshAll(ctx context.Context) error {
	for _, r := range []Refresher{l.Brokers, l.Entities, l.ClientMetrics, l.Groups, l.Topics} {
		if err := l.skipMalformed(r.RefreshAll(ctx)); err != nil {
			return err
		}
	}
	return nil
}

// skipMalformed logs and drops the error for a node or a path that a tool wrote badly. Trying again would not help, and
// would hold up all other changes.
func (l *ChangeListener) skipMalformed(err error) error {
	if !errors.Is(err, meta.ErrBadNode) && !errors.Is(err, meta.ErrBadPath) {
		return err
	}
	l.Logger.Error("configuration cannot be read; what was in force stays in force", "error", err)
	return nil
}

// TopicRefresher is the Refresher for the topics of a catalog.
type TopicRefresher struct {
	Catalog *replica.Catalog
	ByName  func(ctx context.Context, names []string) error
}

// Refresh implements Refresher.
func (t TopicRefresher) Refresh(ctx context.Context, path string) error {
	return t.ByName(ctx, []string{strings.TrimPrefix(path, meta.TopicConfigPath(""))})
}

// RefreshAll implements Refresher.
func (t TopicRefresher) RefreshAll(ctx context.Context) error {
	return t.ByName(ctx, topicNames(t.Catalog))
}

func topicNames(catalog *replica.Catalog) (names []string) {
	for _, t := range catalog.All() {
		names = append(names, t.Name)
	}
	return names
}
