package kafkaenv

import (
	"maps"
	"strings"

	"gregor/internal/protocol/voters"
)

// addVoters makes a cluster of combined KRaft nodes, unless the settings have chosen another cluster or a single broker.
func addVoters(defaults, settings map[string]string) {
	alone := strings.EqualFold(strings.TrimSpace(settings["gregor.allow.unsupported.settings"]), "true")
	all := maps.Clone(defaults)
	maps.Copy(all, settings)
	if set, ok := voters.Parse(all); ok && !alone && !usesZooKeeper(settings) && settings["gregor.cluster"] == "" {
		defaults["gregor.cluster"] = set.List()
		delete(defaults, "gregor.advertise.localhost")
	}
}
