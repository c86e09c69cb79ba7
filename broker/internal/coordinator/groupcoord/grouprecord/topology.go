package grouprecord

import (
	"github.com/twmb/franz-go/pkg/kbin"

	"gregor/broker/internal/coordinator/groupcoord/topology"
)

// StreamsTopology is the topology of a streams group.
type StreamsTopology struct{ topology.Topology }

// Encode returns the value's bytes.
func (v StreamsTopology) Encode() []byte {
	return appendNoTags(appendArray(kbin.AppendInt32(newValue(), v.Epoch), v.Subtopologies, appendSubtopology))
}

func appendSubtopology(b []byte, s topology.Subtopology) []byte {
	b = kbin.AppendCompactString(b, s.ID)
	b = appendArray(b, s.SourceTopics, kbin.AppendCompactString)
	b = appendArray(b, s.SourceTopicRegex, kbin.AppendCompactString)
	b = appendArray(b, s.StateChangelogTopics, appendInternalTopic)
	b = appendArray(b, s.RepartitionSinkTopics, kbin.AppendCompactString)
	b = appendArray(b, s.RepartitionSourceTopics, appendInternalTopic)
	return appendNoTags(appendArray(b, s.CopartitionGroups, func(b []byte, g topology.CopartitionGroup) []byte {
		b = appendArray(b, g.SourceTopics, kbin.AppendInt16)
		b = appendArray(b, g.SourceTopicRegex, kbin.AppendInt16)
		return appendNoTags(appendArray(b, g.RepartitionSourceTopics, kbin.AppendInt16))
	}))
}

func appendInternalTopic(b []byte, t topology.InternalTopic) []byte {
	b = kbin.AppendInt16(kbin.AppendInt32(kbin.AppendCompactString(b, t.Name), t.Partitions), t.ReplicationFactor)
	return appendNoTags(appendKeyValues(b, t.Configs))
}

// Decode reads the value. It does not check that the topology is valid.
func (v *StreamsTopology) Decode(b []byte) error {
	return decode(b, "topology", func(r *reader) {
		v.Topology = topology.Topology{Epoch: r.Int32(), Subtopologies: readArray(r, r.subtopology)}
		r.tags(nil)
	})
}

func (r *reader) subtopology() topology.Subtopology {
	defer r.tags(nil)
	return topology.Subtopology{
		ID:                      r.CompactString(),
		SourceTopics:            readArray(r, r.CompactString),
		SourceTopicRegex:        readArray(r, r.CompactString),
		StateChangelogTopics:    readArray(r, r.internalTopic),
		RepartitionSinkTopics:   readArray(r, r.CompactString),
		RepartitionSourceTopics: readArray(r, r.internalTopic),
		CopartitionGroups:       readArray(r, r.copartitionGroup),
	}
}

func (r *reader) internalTopic() topology.InternalTopic {
	defer r.tags(nil)
	return topology.InternalTopic{
		Name: r.CompactString(), Partitions: r.Int32(), ReplicationFactor: r.Int16(), Configs: r.keyValues(),
	}
}

func (r *reader) copartitionGroup() topology.CopartitionGroup {
	defer r.tags(nil)
	return topology.CopartitionGroup{
		SourceTopics:            readArray(r, r.Int16),
		SourceTopicRegex:        readArray(r, r.Int16),
		RepartitionSourceTopics: readArray(r, r.Int16),
	}
}
