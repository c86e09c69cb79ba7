package replica

import "gregor/broker/config"

// HoldCleanup sets the function behind Topic.CleanupHeld. It must be called before Open.
func (m *Manager) HoldCleanup(holds func(topic string, conf *config.Topic) bool) { m.holds = holds }

// CleanupHeld reports whether conf, a result of Config, may come from old metadata and must not delete records.
func (t *Topic) CleanupHeld(conf *config.Topic) bool { return t.holds != nil && t.holds(t.Name, conf) }
