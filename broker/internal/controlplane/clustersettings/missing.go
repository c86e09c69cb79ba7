package clustersettings

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"gregor/internal/config"
	"gregor/internal/problem"
)

// Ledger keeps static settings from one run of a broker to the next. Its methods must not block.
type Ledger interface {
	Static() map[string]string
	NoteStatic(map[string]string)
}

// memory notices static settings that were given once and are missing, as when a file is not mounted.
type memory struct {
	nodeID int32
	ledger Ledger // nil before Remember
	logger *slog.Logger

	mu      sync.Mutex
	seen    *config.Server // the settings that missing is about
	missing values         // never modified
}

// Remember keeps a static retention in force after its key has gone missing. It must be the first call.
func (c *Comparer) Remember(nodeID int32, ledger Ledger, logger *slog.Logger) {
	c.memory = memory{nodeID: nodeID, ledger: ledger, logger: logger}
}

// settingsAndMissing returns the current settings, and the earlier values of the keys that they lack. It compares them
// on demand, because a subscriber would learn of new settings only after retention could have used them.
func (c *Comparer) settingsAndMissing() (*config.Server, values) {
	m := &c.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	settings := c.settings()
	if settings == m.seen || m.ledger == nil {
		return settings, m.missing
	}
	noted, missing := findMissing(settings, m.ledger.Static())
	m.ledger.NoteStatic(noted)
	if !maps.Equal(missing, m.missing) {
		for _, p := range missingProblems(m.nodeID, missing) {
			m.logger.Warn(p.String())
		}
	}
	m.seen, m.missing = settings, missing
	return settings, missing
}

// findMissing returns what to note in place of earlier, and the missing keys whose defaults would keep less.
func findMissing(s *config.Server, earlier values) (noted, missing values) {
	noted, missing = givenValues(s), values{}
	for key, value := range earlier {
		switch _, given := noted[key]; {
		case given:
		case s.Lookup("", "", key).Dynamic: // it counts again when the dynamic setting is removed
			noted[key] = value
		case keepsMore(s, key, value):
			noted[key], missing[key] = value, value
		}
	}
	return noted, missing
}

// givenValues returns the retentions that the static settings name, and whether they ask for a backup. The store's URL
// is left out, because it can hold a secret.
func givenValues(s *config.Server) values {
	static := s.Static().Values
	given := staticValues(s.DescribeBroker(retentionKeys())).effective()
	maps.DeleteFunc(given, func(key, _ string) bool {
		if key == retentionMs {
			return static[retentionMs]+static[retentionMinutes]+static[retentionHours] == ""
		}
		_, named := static[key]
		return !named
	})
	if backup := &config.RemoteBackup; backup.Of(s) || static[backup.Name()] != "" {
		given[backup.Name()] = fmt.Sprint(backup.Of(s))
	}
	return given
}

// keepsMore reports whether the earlier value of a key keeps something that the settings do not.
func keepsMore(s *config.Server, key, value string) bool {
	switch {
	case key == config.RemoteBackup.Name():
		return value == "true"
	case key == diskKeepMs && s.Disk.DeletePercent == 0, key == archiveMs && s.Archive.Retention < 0:
		return false
	case key == backupMs && !config.RemoteBackup.Of(s) && s.Static().Values[config.RemoteBackup.Name()] != "":
		return false
	}
	extended := limitsOf(s)
	extended.extend(values{key: value})
	return extended != limitsOf(s)
}

// MissingProblems is the health check for missing keys.
func (c *Comparer) MissingProblems() []problem.Problem {
	_, missing := c.settingsAndMissing()
	return missingProblems(c.memory.nodeID, missing)
}

func missingProblems(broker int32, missing values) (all []problem.Problem) {
	const check = "check its --config and its file, and "
	for _, key := range slices.Sorted(maps.Keys(missing)) {
		p := problem.Problem{
			Kind: problem.SettingMissing, Subject: problem.Broker(broker),
			Cause: fmt.Sprintf("broker %d had %s=%s, which its settings lack, so it deletes nothing that this value keeps",
				broker, key, missing[key]),
			Fix: check + "set the key again, to that value or another",
		}
		if key == config.RemoteBackup.Name() {
			p.Cause = fmt.Sprintf("broker %d had a backup, which its settings lack, so it backs up nothing", broker)
			p.Fix = fmt.Sprintf("%sset %s again, or %s=false to end the backup", check, config.RemoteURL.Name(), key)
		}
		all = append(all, p)
	}
	return all
}
