package moves

import (
	"fmt"
	"testing"

	"gregor/compat/harness"
	"gregor/compat/internal/cluster"
	"gregor/compat/internal/long"
	"gregor/compat/internal/release"
	"gregor/internal/testkit/apptest"
)

func TestUpgradeFromTheLastRelease(t *testing.T) {
	long.Only(t)
	upgradeAndGoBack(t, "bdbb5846")
}

func TestUpgradeThatSkipsARelease(t *testing.T) {
	long.Only(t)
	upgradeAndGoBack(t, "27079c98")
}

// A node does not run beside these releases, but it opens what they have stored.
func TestUpgradeThatStopsAllNodes(t *testing.T) {
	long.Only(t)
	commits := map[string]string{"0.3": "1bcb46a5", "0.4": "2426d46f", "0.5": "6ffadfe5", "0.6": "ff6d3a52"}
	for version, commit := range commits {
		t.Run(version, func(t *testing.T) {
			adjust := func(o *apptest.Options) { o.OlderRelease = version == "0.3" }
			onRelease(t, commit, adjust, func(s *site, current []harness.Config) {
				s.app.must(s.app.Stop())
				for _, node := range s.nodes {
					node.Stop(s.app.t)
				}
				s.nodes = cluster.Start(s.app.t, current)
				s.app.resume(s)
				s.command("health", "--strict", "--wait", hangLimit.String())
			})
		})
	}
}

func upgradeAndGoBack(t *testing.T, commit string) {
	onRelease(t, commit, func(*apptest.Options) {}, func(s *site, current []harness.Config) {
		s.roll(current)
		s.roll(s.joined())
	})
}

// onRelease begins the application on one node and on three of a release, and then calls upgrade. current has the
// configurations of the same nodes with this binary.
func onRelease(
	t *testing.T, commit string, adjust func(*apptest.Options), upgrade func(s *site, current []harness.Config),
) {
	released := release.Build(t, commit)
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint("nodes=", nodes), func(t *testing.T) {
			app := newApplication(t, adjust)
			s := app.newSite(nodes)
			current := s.joined()
			for i := range s.configs {
				s.configs[i].Binary = released
			}
			app.begin(s.start())
			upgrade(s, current)
			s.nodes.Kill(t)
		})
	}
}

// roll replaces one node after the other while the application runs.
func (s *site) roll(configs []harness.Config) {
	app, t := s.app, s.app.t
	for i, config := range configs {
		app.must(app.Stop()) // for a backlog, with reminders that are pending during the restart
		app.must(app.Start(t.Context(), s.Cluster))
		s.nodes[i].Stop(t)
		s.nodes[i] = harness.Start(t, config)
		app.command("health", "--strict", "--wait", hangLimit.String(), "-b", config.Listen)
		app.check()
	}
}
