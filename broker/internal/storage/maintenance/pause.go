package maintenance

import (
	"sync"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
)

// SetPaused pauses or resumes retention and compaction. While the broker's defaults and the overrides of topics are
// read one after the other, their combination can be one that nobody configured, and must not delete anything.
func (m *Manager) SetPaused(paused bool) {
	m.policies.mu.Lock()
	defer m.policies.mu.Unlock()
	m.policies.paused = paused
}

// Longest raises the defaults in a topic's configuration to the longest retention of any broker, if that is known.
type Longest func(conf *config.Topic, overrides map[string]string) (longest *config.Topic, known bool)

// SetLongest must be called before Start, and before the first forecast. settings has the delete watermark in effect.
func (m *Manager) SetLongest(longest Longest, settings func() *config.Server) {
	m.policies.longest = longest
	m.settings = settings
}

// policies hands out the configurations that records may be deleted by.
type policies struct {
	settings func() *config.Server
	longest  Longest

	mu     sync.Mutex
	paused bool
}

// of returns the configuration of t. During a pause it returns one that neither deletes nor compacts.
func (p *policies) of(t *replica.Topic) *config.Topic {
	conf, paused := p.state(t)
	if paused {
		return new(config.Topic)
	}
	return conf
}

// state returns the configuration of t, and whether it must not be acted on.
func (p *policies) state(t *replica.Topic) (conf *config.Topic, paused bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	own, overrides := t.ConfigAndOverrides()
	conf, known := p.longest(own, overrides)
	return systemtopic.Protected(p.settings(), t.Name).Restrict(conf), p.paused || !known || t.CleanupHeld(own)
}
