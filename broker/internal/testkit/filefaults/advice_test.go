package filefaults_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/broker/internal/core/health"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/tiered/owner"
)

// startAsAdvised starts a single broker, and does what it says about a file that it cannot do without.
func (s *scene) startAsAdvised(kind string, rule rule) error {
	err := s.startVictim()
	if rule != refusesStart {
		return err
	}
	says := func(text string) bool { return err != nil && strings.Contains(err.Error(), text) }
	outdated := err == nil && slices.ContainsFunc(problems(s.Brokers[victim]), func(p health.Problem) bool {
		return p.Kind == "unserved_logs"
	})
	if outdated {
		s.Brokers[victim].Stop()
	}
	if file := filepath.Join(s.Dirs[victim], kind); outdated || says(file) {
		brokertest.Must(s.T, os.Remove(file))
		err = s.startVictim()
	}
	if says("delete the object " + owner.Key) {
		url := s.settings[slices.Index(s.settings, "gregor.remote.url")+1]
		brokertest.Must(s.T, os.Remove(filepath.Join(strings.TrimPrefix(url, "file://"), owner.Key)))
		err = s.startVictim()
	}
	return err
}
