package replica

import (
	"cmp"
	"maps"
	"slices"

	"gregor/internal/config"
	"gregor/internal/protocol/topickey"
	"gregor/log"
)

// Configure replaces the overrides of a topic. If they are invalid, nothing changes.
func (m *Manager) Configure(t *Topic, overrides map[string]string) error {
	validated, err := m.settings().Topic(overrides)
	if err == nil {
		m.ConfigureValidated(t, overrides, validated)
	}
	return err
}

// ConfigureValidated replaces the overrides of a topic, given the configuration that their validation produced. The
// topic gets that one if the broker's settings have since changed to conflict with them, as if they had changed later.
func (m *Manager) ConfigureValidated(t *Topic, overrides map[string]string, validated config.Topic) {
	m.mu.Lock()
	t.previous.Store(t.Config())
	m.configure(t, overrides, validated)
	m.mu.Unlock()
	for _, o := range m.observers {
		if o.ConfigChanged != nil {
			o.ConfigChanged(t)
		}
	}
}

// FollowConfig is Configure for overrides that another broker or a tool may have changed. It logs the result.
func (m *Manager) FollowConfig(t *Topic, overrides map[string]string) {
	if maps.Equal(t.Overrides(), overrides) {
		return
	}
	if err := m.Configure(t, overrides); err != nil {
		m.logger.Error("configuration of a topic is not valid, it keeps the one it has", "topic", t.Name, "error", err)
		return
	}
	m.logger.Info("configuration of a topic was changed by another", "topic", t.Name)
}

// ApplySettings recomputes the configuration of every topic after the broker's settings have changed. It needs no
// topic lock, and may be called before Open.
func (m *Manager) ApplySettings() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, t := range m.catalog.All() {
		m.applySettings(t)
	}
}

func (m *Manager) applySettings(t *Topic) { m.configure(t, t.Overrides(), *t.Config()) }

// configure combines overrides with the current settings, or uses fallback if they conflict. The caller holds mu.
func (m *Manager) configure(t *Topic, overrides map[string]string, fallback config.Topic) {
	effective, err := m.settings().Topic(overrides)
	if err != nil {
		m.logger.Warn("topic keeps its configuration, which the new broker configuration does not go with",
			"topic", t.Name, "error", err)
		effective = fallback
	}
	t.mu.Lock()
	t.overrides = overrides
	t.config.Store(&effective)
	t.mu.Unlock()
	m.catalog.configured(t)
	m.configureLogs(t.Partitions())
	for _, p := range t.Partitions() {
		p.wakeAll() // it may be closed to readers now, or need fewer replicas
	}
}

// HasOrHad reports whether the configuration passes a test now, or did so before the last change of the overrides. It
// lets an Observer's ConfigChanged ignore the topics that have nothing to do with its feature.
func (t *Topic) HasOrHad(test func(*config.Topic) bool) bool {
	previous := t.previous.Load()
	return test(t.Config()) || previous != nil && test(previous)
}

// ConfigAndOverrides returns the results of Config and Overrides as of one moment.
func (t *Topic) ConfigAndOverrides() (*config.Topic, map[string]string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.Config(), t.overrides
}

func (m *Manager) configureLogs(partitions []*Partition) {
	var conf *config.Topic
	var forks log.Forks
	for _, p := range partitions {
		if p.Log == nil {
			continue
		}
		if next := p.Topic.Config(); next != conf {
			conf = next
			forks = log.ParseForks(conf.MirrorForks)
		}
		c := LogConfig(*conf, m.producerExpiryMs())
		if m.maySkipSyncs != nil && !m.maySkipSyncs(p.Topic.Name) {
			c.FlushMessages = 1
		}
		p.Log.SetConfig(c)
		p.Log.SetFork(forks.Of(p.Index)) // before clients can append
		p.Log.SetMirror(conf.Mirror != "")
	}
}

// SyncUnless has every log sync before it acknowledges, whatever flush.messages is, unless maySkip allows its topic not
// to. maySkip must not block, and ConfigureLogsOf must follow a change of its result.
func (m *Manager) SyncUnless(maySkip func(topic string) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.maySkipSyncs = maySkip
	for _, t := range m.catalog.Unsorted() {
		if t.Config().FlushMessages > 1 {
			m.configureLogs(t.Partitions())
		}
	}
}

// ConfigureLogsOf configures the logs of the selected topics again. It needs no topic lock.
func (m *Manager) ConfigureLogsOf(selected func(topic string) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, t := range m.catalog.Unsorted() {
		if selected(t.Name) {
			m.configureLogs(t.Partitions())
		}
	}
}

// KeepProducers makes the logs remember idle producers for at least ms, whatever producer.id.expiration.ms is.
func (m *Manager) KeepProducers(ms int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.keepProducersMs.Swap(ms) == ms {
		return
	}
	for _, t := range m.catalog.Unsorted() {
		m.configureLogs(t.Partitions())
	}
}

func (m *Manager) producerExpiryMs() int64 {
	return max(m.settings().ProducerIDExpiration.Milliseconds(), m.keepProducersMs.Load())
}

// EffectiveConfig returns the configuration of a topic with the given stored overrides, which may be invalid.
func EffectiveConfig(settings *config.Server, overrides map[string]string) (config.Topic, error) {
	if effective, err := settings.Topic(overrides); err == nil {
		return effective, nil
	}
	return settings.Topic(safeOverrides(settings, overrides))
}

// safeOverrides returns the valid keys of an invalid configuration, with a policy that deletes and compacts nothing:
// what should go is not known until the configuration is corrected. The result must never be stored.
func safeOverrides(settings *config.Server, overrides map[string]string) map[string]string {
	const policy = "cleanup.policy"
	kept := map[string]string{policy: ""}
	// The keys of delivery are kept together or not at all: a target without its delay would get records early.
	for key, value := range overrides {
		if topickey.IsDelivery(key) {
			kept[key] = value
		}
	}
	if settings.ValidateTopic(kept) != nil {
		kept = map[string]string{policy: ""}
	}
	for _, key := range slices.Sorted(maps.Keys(overrides)) {
		if key == policy || topickey.IsDelivery(key) {
			continue
		}
		kept[key] = overrides[key]
		if settings.ValidateTopic(kept) != nil {
			delete(kept, key)
		}
	}
	return kept
}

func (m *Manager) logInvalidConfig(name string, problem error) {
	m.logger.Error("configuration of a topic is not valid; "+
		"until it is corrected nothing of the topic is deleted or compacted", "topic", name, "error", problem)
}

// defaultJitterMs spreads the rolls of partitions that reach segment.ms together. An acknowledgement waits for the
// syncs of a roll, and those of many rolls would use up the operations of a cloud volume.
const defaultJitterMs = 60 * 60 * 1000

// LogConfig is what the store needs of a topic's configuration.
func LogConfig(t config.Topic, producerExpiryMs int64) log.Config {
	if t.CleanupPolicy.Compact {
		// A segment that is not full must not keep its records from compaction for longer.
		t.SegmentMs = min(t.SegmentMs, t.MaxCompactionLagMs)
	}
	return log.Config{
		SegmentBytes:       int64(t.SegmentBytes),
		SegmentMs:          t.SegmentMs,
		SegmentJitterMs:    cmp.Or(t.SegmentJitterMs, min(t.SegmentMs/2, defaultJitterMs)),
		IndexIntervalBytes: int(t.IndexIntervalBytes),
		SegmentIndexBytes:  int(t.SegmentIndexBytes),
		FlushMessages:      t.FlushMessages,
		FlushMs:            t.FlushMs,
		Preallocate:        t.Preallocate,
		ProducerExpiryMs:   producerExpiryMs,
		Compacted:          t.CleanupPolicy.Compact,
		FileDeleteDelayMs:  t.FileDeleteDelayMs,
		Tiered:             t.RemoteStorageEnable,
		Mirror:             t.Mirror != "",
	}
}
