package config

import (
	"slices"
	"strings"

	"gregor/internal/config/setting"
)

// taskKeys say how one streams group assigns its tasks.
func taskKeys() []key {
	return []key{
		{name: "streams.assignor.name", typ: String, from: same("group.streams.assignors"), idle: stickyOnly,
			doc: "No effect: " + stickyOnly + "."},
	}
}

func (s *Server) fillStreams() {
	setting.StreamsEnabled.Set(s.values, s.hasProtocol("streams"))
	setting.StreamsGroups.Set(s.values, s.streamsGroup)
}

func (s *Server) hasProtocol(name string) bool {
	return slices.ContainsFunc(s.list(rebalanceProtocols), func(p string) bool { return strings.EqualFold(p, name) })
}

// streamsGroup follows the rules of ConsumerGroup.
func (s *Server) streamsGroup(own map[string]string) setting.StreamsGroup {
	r := groupReader{s, own}
	m := r.membership("streams")
	return setting.StreamsGroup{
		SessionTimeout: m.SessionTimeout, HeartbeatInterval: m.HeartbeatInterval, AssignmentInterval: m.AssignmentInterval,

		InitialRebalanceDelay: setting.StreamsInitialDelay.Of(r.declared),
		TaskOffsetInterval:    setting.StreamsTaskOffsetInterval.Of(r.declared),
		MaxSize:               int32(setting.StreamsMaxSize.Of(s)),
		StandbyReplicas:       int32(setting.StreamsStandbyReplicas.Of(r.declared)),
		WarmupReplicas:        int32(setting.StreamsWarmupReplicas.Of(r.declared)),
		AcceptableRecoveryLag: setting.StreamsRecoveryLag.Of(r.declared),
		RackAwareTags:         setting.StreamsRackAwareTags.Of(r.declared),
	}
}
