package turnaway

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
)

// keepsAll reports whether a request names partitions, and only those that are kept. The body may be nil.
func (d *Diversion) keepsAll(body kmsg.Request) bool {
	switch r := body.(type) {
	case *kmsg.ProduceRequest:
		return all(r.Topics, func(t kmsg.ProduceRequestTopic) bool {
			return all(t.Partitions, func(p kmsg.ProduceRequestTopicPartition) bool {
				return d.keepsIndex(d.topic(t.Topic, t.TopicID), p.Partition)
			})
		})
	case *kmsg.FetchRequest:
		return all(r.Topics, func(t kmsg.FetchRequestTopic) bool {
			return all(t.Partitions, func(p kmsg.FetchRequestTopicPartition) bool {
				return d.keepsIndex(d.topic(t.Topic, t.TopicID), p.Partition)
			})
		})
	case *kmsg.ListOffsetsRequest:
		return all(r.Topics, func(t kmsg.ListOffsetsRequestTopic) bool {
			return all(t.Partitions, func(p kmsg.ListOffsetsRequestTopicPartition) bool {
				return d.keepsIndex(d.catalog.ByName(t.Topic), p.Partition)
			})
		})
	case *kmsg.OffsetForLeaderEpochRequest:
		return all(r.Topics, func(t kmsg.OffsetForLeaderEpochRequestTopic) bool {
			return all(t.Partitions, func(p kmsg.OffsetForLeaderEpochRequestTopicPartition) bool {
				return d.keepsIndex(d.catalog.ByName(t.Topic), p.Partition)
			})
		})
	case *kmsg.MetadataRequest:
		return all(r.Topics, func(t kmsg.MetadataRequestTopic) bool {
			topic := d.catalog.ByID(t.TopicID)
			if t.Topic != nil {
				topic = d.catalog.ByName(*t.Topic)
			}
			return topic != nil && all(topic.Partitions(), d.Keeps)
		})
	}
	return false
}

func (d *Diversion) topic(name string, id [16]byte) *replica.Topic {
	if name == "" {
		return d.catalog.ByID(id)
	}
	return d.catalog.ByName(name)
}

func (d *Diversion) keepsIndex(t *replica.Topic, index int32) bool {
	return t != nil && d.Keeps(t.Partition(index))
}

// all is false for an empty list.
func all[T any](list []T, holds func(T) bool) bool {
	return len(list) > 0 && !slices.ContainsFunc(list, func(item T) bool { return !holds(item) })
}
