package dynconfig

import (
	"gregor/internal/admin/consequence"
	"gregor/internal/config"
)

// logDangerousValues warns at a start, which does not know the values of the previous run.
func (m *Manager) logDangerousValues(settings *config.Server) {
	m.logConsequences(consequence.OfValues(consequence.Broker, consequence.BrokerValues(settings)))
}

// logDangerousChanges warns of those among keys whose change from the current settings to next is dangerous.
func (m *Manager) logDangerousChanges(next *config.Server, keys []string) {
	before, after := consequence.BrokerValues(m.Current()), consequence.BrokerValues(next)
	changes := map[string]*string{}
	for _, key := range keys {
		if after[key] != before[key] {
			changes[key] = new(after[key])
		}
	}
	m.logConsequences(consequence.OfSettings(consequence.Broker, before, changes))
}

func (m *Manager) logConsequences(all []consequence.Consequence) {
	for _, c := range all {
		m.logger.Warn("dangerous setting", "key", c.Key, "what", c.Text)
	}
}
