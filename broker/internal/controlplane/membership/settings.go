package membership

import (
	"context"
	"errors"
	"maps"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
)

// Settings are the functions that read and apply what other brokers and tools have configured. They are called from one
// goroutine at a time.
type Settings struct {
	// Follow applies the notifications in /config/changes, and returns the topics that they name.
	Follow func(context.Context) (topics []string, err error)
	// Reset makes the next Follow read every configuration.
	Reset func()
	// RefreshFeatures applies the feature levels, which are stored at FeaturesPath.
	RefreshFeatures func(context.Context) error
	FeaturesPath    string
	// RefreshBrokers reads what the registered brokers can do, and records it at CapablePath.
	RefreshBrokers func(context.Context) error
	CapablePath    string
	// Cordoned reports whether all log directories of this broker are cordoned.
	Cordoned func() bool
}

// PublishCordon tells the controller, in the background, whether this broker takes new replicas.
func (m *Member) PublishCordon() { m.configEvents.Notify(metanode.CordonedPath) }

// CatchUpSettings applies the configurations, users and quotas that this broker can read now.
func (m *Member) CatchUpSettings(ctx context.Context) error {
	return m.configEvents.Await(ctx, meta.ConfigChangesPath)
}

// CatchUpFeatures does the same for the feature levels.
func (m *Member) CatchUpFeatures(ctx context.Context) error {
	return m.configEvents.Await(ctx, m.settings.FeaturesPath)
}

// followSettings applies the current configurations and starts to follow their changes.
func (m *Member) followSettings(ctx context.Context) error {
	err := watchAll(m.configEvents, meta.ConfigChangesPath, m.settings.FeaturesPath, meta.BrokersPath,
		m.settings.CapablePath)
	if err != nil {
		return err
	}
	if err := m.handleConfigEvent(ctx, meta.ConfigChangesPath); err != nil {
		return err
	}
	if err := m.handleConfigEvent(ctx, meta.BrokersPath); err != nil {
		m.configEvents.Notify(meta.BrokersPath) // the start need not wait for it, and the queue logs a failure
	}
	m.configEvents.Notify(m.settings.FeaturesPath) // they were read before they were watched
	m.configEvents.Start(m.handleConfigEvent)
	return nil
}

func (m *Member) handleConfigEvent(ctx context.Context, path string) error {
	switch path {
	case m.settings.FeaturesPath:
		return m.settings.RefreshFeatures(ctx)
	case metanode.CordonedPath:
		if err := m.control.SameCluster(ctx); err != nil {
			return err
		}
		return metanode.SetCordoned(ctx, m.tree, m.nodeID, m.settings.Cordoned())
	case meta.BrokersPath:
		m.PublishCordon() // at the start, and after another process has tried to use this broker's id
		if err := m.settings.RefreshBrokers(ctx); err != nil {
			return err
		}
		return metanode.RecordBrokers(ctx, m.tree, m.control.Brokers)
	case m.settings.CapablePath:
		return m.settings.RefreshBrokers(ctx)
	}
	// A notification can come before watchSession has woken, and may be the only one left of those that were missed.
	if session := m.tree.Expired(); session != m.configSession {
		m.configSession = session
		m.settings.Reset()
	}
	topics, err := m.settings.Follow(ctx)
	for _, name := range topics {
		m.events.Notify(meta.TopicPath(name)) // the controller may have skipped it for an unreadable configuration
	}
	return err
}

// RefreshTopicConfigs reads and applies the overrides of topics. It waits for a topic that is locked. Otherwise a
// lower default retention could overtake the override that was set to keep the topic's records.
func (m *Member) RefreshTopicConfigs(ctx context.Context, names []string) error {
	return controller.InParallel(len(names), func(i int) error { return m.refreshTopicConfig(ctx, names[i]) })
}

func (m *Member) refreshTopicConfig(ctx context.Context, name string) error {
	defer m.replicas.Locks().Lock(name)()
	t := m.replicas.Catalog().ByName(name)
	if t == nil {
		return nil
	}
	overrides, err := m.control.TopicConfig(ctx, name)
	if errors.Is(err, meta.ErrBadNode) {
		m.logger.Error("configuration cannot be read; what was in force stays in force", "error", err)
		return nil
	}
	if err != nil || maps.Equal(overrides, t.Overrides()) {
		return err
	}
	// This is read second, so it also notices a deletion that came just before the overrides were read.
	deleted, err := m.isDeleted(ctx, t)
	if err != nil || deleted {
		return err
	}
	m.replicas.FollowConfig(t, overrides)
	return nil
}

// isDeleted reports whether the metadata no longer has a topic of the catalog. The overrides under its name are then
// missing, or belong to the next topic.
func (m *Member) isDeleted(ctx context.Context, t *replica.Topic) (bool, error) {
	data, _, err := m.tree.Get(ctx, meta.TopicPath(t.Name))
	if errors.Is(err, meta.ErrNoNode) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	stored, err := meta.DecodeTopic(data)
	return err == nil && !replica.SameID(stored.ID, t.ID), nil // the controller reports a node that cannot be read
}
