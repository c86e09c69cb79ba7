package topology

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// FromRequest returns the topology of a heartbeat, or nil if it has none. It shares no memory with the request.
func FromRequest(sent *kmsg.StreamsGroupHeartbeatRequestTopology) *Topology {
	if sent == nil {
		return nil
	}
	return &Topology{Epoch: sent.Epoch, Subtopologies: convert(sent.Subtopologies, subtopologyOf)}
}

func subtopologyOf(sent kmsg.StreamsGroupHeartbeatRequestTopologySubtopology) Subtopology {
	return Subtopology{
		ID:                      strings.Clone(sent.SubtopologyID),
		SourceTopics:            convert(sent.SourceTopics, strings.Clone),
		SourceTopicRegex:        convert(sent.SourceTopicRegex, strings.Clone),
		StateChangelogTopics:    convert(sent.StateChangelogTopics, internalTopicOf),
		RepartitionSinkTopics:   convert(sent.RepartitionSinkTopics, strings.Clone),
		RepartitionSourceTopics: convert(sent.RepartitionSourceTopics, internalTopicOf),
		CopartitionGroups:       convert(sent.CopartitionGroups, copartitionGroupOf),
	}
}

func internalTopicOf(sent kmsg.TopicInfo) InternalTopic {
	configs := convert(sent.Configs, func(c kmsg.TopicInfoConfig) Config {
		return Config{strings.Clone(c.Key), strings.Clone(c.Value)}
	})
	return InternalTopic{strings.Clone(sent.Topic), sent.NumPartitions, sent.ReplicationFactor, configs}
}

func copartitionGroupOf(sent kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup) CopartitionGroup {
	return CopartitionGroup{
		slices.Clone(sent.SourceTopics), slices.Clone(sent.SourceTopicRegex), slices.Clone(sent.RepartitionSourceTopics),
	}
}

func convert[A, B any](list []A, f func(A) B) []B {
	converted := slices.Grow([]B(nil), len(list))
	for _, a := range list {
		converted = append(converted, f(a))
	}
	return converted
}
