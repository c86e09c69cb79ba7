package configapi

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	"gregor/broker/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/meta"
)

// notificationRetention is how long a notification is kept for brokers that have not seen it, as in Kafka.
const notificationRetention = 15 * time.Minute

// Refresher reads the configurations of one type of entity from the metadata and applies them.
type Refresher interface {
	// Refresh reads the node at path.
	Refresh(ctx context.Context, path string) error
	// RefreshAll reads all nodes.
	RefreshAll(ctx context.Context) error
}

// Follower applies the changes that the notifications in /config/changes announce, and deletes old notifications. All
// exported fields must be set. It is used by one goroutine at a time.
type Follower struct {
	Tree       meta.Tree
	Controller *controller.Controller
	Logger     *slog.Logger
	Now        func() time.Time
	// PauseCleanup pauses retention and compaction from the first read after a Reset until all is read.
	PauseCleanup func(paused bool)

	Brokers, Topics, Entities, Groups, ClientMetrics Refresher

	firstSeen map[string]time.Time // by name of the notification
	inSync    bool                 // no notification has been missed
}

// Reset makes the next Follow read every configuration. Notifications may have come and gone during a lost session.
func (f *Follower) Reset() { f.inSync = false }

// Follow applies what has changed since its last successful call, and returns the topics that notifications named. The
// first call reads every configuration, so nothing is missed if the caller watches /config/changes by then.
func (f *Follower) Follow(ctx context.Context) (topics []string, err error) {
	if err := f.Controller.SameCluster(ctx); err != nil {
		return nil, err // in an emptied tree every key would seem to be at its default, and retention would follow
	}
	firstSeen, fresh, err := f.listNotifications(ctx)
	if err != nil {
		return nil, err
	}
	// Notifications also count after a Reset. They give the order of the changes, and may name a topic whose
	// configuration has been read but which is not in the catalog yet.
	if f.firstSeen != nil {
		f.PauseCleanup(!f.inSync)
		topics, err = f.refreshNotified(ctx, fresh)
	}
	if err == nil && !f.inSync {
		err = f.refreshAll(ctx)
	}
	if err != nil {
		return nil, err
	}
	f.firstSeen, f.inSync = firstSeen, true
	f.PauseCleanup(false)
	return topics, nil
}

// listNotifications deletes the expired notifications. It returns the others, and the paths of the new ones among them.
func (f *Follower) listNotifications(ctx context.Context) (firstSeen map[string]time.Time, fresh []string, err error) {
	names, err := f.Tree.Children(ctx, meta.ConfigChangesPath)
	if err != nil {
		return nil, nil, err
	}
	now := f.Now()
	firstSeen = make(map[string]time.Time, len(names))
	for _, name := range names {
		path := meta.ConfigChangesPath + "/" + name
		switch at, known := f.firstSeen[name]; {
		case !known:
			firstSeen[name], fresh = now, append(fresh, path)
		case now.Sub(at) <= notificationRetention:
			firstSeen[name] = at
		default:
			err := f.Tree.Multi(ctx, meta.DeleteOp(path, meta.AnyVersion))
			if err != nil && !errors.Is(err, meta.ErrNoNode) {
				return nil, nil, err
			}
		}
	}
	return firstSeen, fresh, nil
}

func (f *Follower) refreshNotified(ctx context.Context, notifications []string) (topics []string, err error) {
	refreshed := map[string]bool{}
	for _, path := range notifications {
		data, _, err := f.Tree.Get(ctx, path)
		if errors.Is(err, meta.ErrNoNode) {
			continue // expired, and deleted by another broker
		} else if err != nil {
			return nil, err
		}
		change, err := meta.DecodeConfigChange(data)
		if err != nil {
			f.Logger.Error("notification of a changed configuration cannot be read", "node", path, "error", err)
			continue
		}
		if refreshed[change.Entity] {
			continue
		}
		refreshed[change.Entity] = true
		if err := f.skipMalformed(f.refresh(ctx, change.Entity)); err != nil {
			return nil, err
		}
		if name, ok := strings.CutPrefix(change.Entity, "topics/"); ok {
			topics = append(topics, name)
		}
	}
	return topics, nil
}

func (f *Follower) refresh(ctx context.Context, entity string) error {
	path := "/config/" + entity
	switch kind, _, _ := strings.Cut(entity, "/"); kind {
	case "brokers":
		return f.Brokers.Refresh(ctx, path)
	case "topics":
		return f.Topics.Refresh(ctx, path)
	case "users", "clients", "ips":
		return f.Entities.Refresh(ctx, path)
	case string(controller.Groups):
		return f.Groups.Refresh(ctx, path)
	case string(controller.ClientMetrics):
		return f.ClientMetrics.Refresh(ctx, path)
	}
	f.Logger.Warn("configuration of an unknown kind was changed", "entity", entity)
	return nil
}

func (f *Follower) refreshAll(ctx context.Context) error {
	for _, r := range []Refresher{f.Brokers, f.Entities, f.ClientMetrics, f.Groups, f.Topics} {
		if err := f.skipMalformed(r.RefreshAll(ctx)); err != nil {
			return err
		}
	}
	return nil
}

// skipMalformed logs and drops the error for a node or a path that a tool wrote badly. Trying again would not help, and
// would hold up all other changes.
func (f *Follower) skipMalformed(err error) error {
	if !errors.Is(err, meta.ErrBadNode) && !errors.Is(err, meta.ErrBadPath) {
		return err
	}
	f.Logger.Error("configuration cannot be read; what was in force stays in force", "error", err)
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
