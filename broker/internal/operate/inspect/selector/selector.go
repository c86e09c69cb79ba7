package selector

import (
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/config"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/internal/placement"
)

// MaxPartitions limits the partitions of one change.
const MaxPartitions = 10_000

// maxRanges limits the numbers and ranges in the selectors of one topic.
const maxRanges = 1000

// The timestamps with which ListOffsets asks for the ends of a partition.
const (
	timeLatest   = -1
	timeEarliest = -2
)

// Partition is a partition as Metadata describes it.
type Partition struct {
	placement.ID
	Replicas, ISR []int32
	TopicID       [16]byte
	Leader        int32 // negative if there is none
	LeaderEpoch   int32
}

// Select returns the partitions that selectors such as "orders" and "orders:0-3,7" name, sorted. The user needs the
// right op on their topics.
func Select(ctx context.Context, c relay.Caller, op kmsg.ACLOperation, selectors []string) ([]Partition, error) {
	ranges := make(map[string][]string)
	for _, selector := range selectors {
		topic, list, found := strings.Cut(selector, ":")
		if !found || list == "all" {
			list = "0-"
		}
		ranges[topic] = append(ranges[topic], strings.SplitN(list, ",", maxRanges+1)...)
		if len(ranges[topic]) > maxRanges {
			return nil, invalid("topic %.250q has more than %d partition numbers; use ranges such as 0-99",
				topic, maxRanges)
		}
	}
	names := slices.Sorted(maps.Keys(ranges))
	topics, err := Topics(ctx, c, op, names)
	if err != nil {
		return nil, err
	}
	var selected []Partition
	for _, topic := range names {
		named, err := parseRanges(topic, ranges[topic], int32(len(topics[topic])))
		if err != nil {
			return nil, err
		}
		for n, p := range topics[topic] {
			if named.Has(int32(n)) {
				selected = append(selected, p)
			}
		}
		if len(selected) > MaxPartitions {
			return nil, invalid("one change can have at most %d partitions; choose fewer topics or partitions at a time",
				MaxPartitions)
		}
	}
	return selected, nil
}

func invalid(format string, args ...any) error {
	return kafkaerr.New(kerr.InvalidRequest, format, args...)
}

// parseRanges refuses a partition that the topic lacks, unless it lies in an open range such as "4-".
func parseRanges(topic string, ranges []string, count int32) (named config.PartitionSet, err error) {
	for _, text := range ranges {
		set, err := config.ParsePartitionSet(text)
		if err != nil || !strings.ContainsAny(text, "0123456789") {
			return named, invalid("%.40q names no partitions of topic %s; write numbers and ranges such as 0-3,7",
				text, topic)
		}
		first, _, _ := strings.Cut(text, "-")
		open, _ := config.ParsePartitionSet(first + "-")
		if !open.Has(count-1) || set.Has(count) && !set.Has(math.MaxInt32) {
			return named, kafkaerr.New(kerr.UnknownTopicOrPartition,
				"%s:%s does not exist: the topic has partitions 0 to %d", topic, strings.TrimSpace(text), count-1)
		}
		named = named.With(set)
	}
	return named, nil
}

// Topics returns all partitions of topics, in order. The user needs the right op on them.
func Topics(ctx context.Context, c relay.Caller, op kmsg.ACLOperation, topics []string) (map[string][]Partition, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	user, req := c.Request(), kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation = false
	for _, topic := range topics {
		if err := user.Check(op, api.Topic(topic)); err != nil {
			return nil, err
		}
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	resp, err := relay.Send[*kmsg.MetadataResponse](ctx, c, c.Cluster().Self, req)
	if err != nil {
		return nil, err
	}
	found := make(map[string][]Partition, len(topics))
	for _, t := range resp.Topics {
		if t.ErrorCode != 0 || t.Topic == nil {
			continue
		}
		slices.SortFunc(t.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int {
			return int(a.Partition - b.Partition)
		})
		for _, p := range t.Partitions {
			id := placement.ID{Topic: *t.Topic, Partition: p.Partition}
			found[id.Topic] = append(found[id.Topic], Partition{id, p.Replicas, p.ISR, t.TopicID, p.Leader, p.LeaderEpoch})
		}
	}
	for _, topic := range topics {
		if found[topic] == nil {
			return nil, kafkaerr.New(kerr.UnknownTopicOrPartition, "topic %.250q does not exist; check its name", topic)
		}
	}
	return found, nil
}

// Bounds returns the log start offset and the high watermark of each partition.
func Bounds(ctx context.Context, c relay.Caller, selected []Partition) (starts, ends []int64, err error) {
	if starts, err = listOffsets(ctx, c, selected, timeEarliest); err != nil {
		return nil, nil, err
	}
	if ends, err = listOffsets(ctx, c, selected, timeLatest); err != nil {
		return nil, nil, err
	}
	for i := range ends {
		ends[i] = max(starts[i], ends[i])
	}
	return starts, ends, nil
}

// OffsetsAt returns the first offset at or after a time in each partition, or -1 if no record is that new.
func OffsetsAt(ctx context.Context, c relay.Caller, selected []Partition, t time.Time) ([]int64, error) {
	return listOffsets(ctx, c, selected, max(t.UnixMilli(), 0)) // ListOffsets gives negative times other meanings
}

func listOffsets(ctx context.Context, c relay.Caller, selected []Partition, timestamp int64) ([]int64, error) {
	requests, index := make(map[int32]*kmsg.ListOffsetsRequest), make(map[placement.ID]int, len(selected))
	for i, p := range selected {
		if p.Leader < 0 {
			return nil, unlisted(p.Topic, p.Partition, kerr.LeaderNotAvailable)
		}
		req := requests[p.Leader]
		if req == nil {
			req = kmsg.NewPtrListOffsetsRequest()
			req.ReplicaID, requests[p.Leader] = -1, req
		}
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic})
		}
		query, t := kmsg.NewListOffsetsRequestTopicPartition(), &req.Topics[len(req.Topics)-1]
		query.Partition, query.Timestamp = p.Partition, timestamp
		t.Partitions, index[p.ID] = append(t.Partitions, query), i
	}
	offsets := make([]int64, len(selected))
	for leader, req := range requests {
		limited, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
		resp, err := relay.Send[*kmsg.ListOffsetsResponse](limited, c, leader, req)
		cancel()
		if err != nil {
			return nil, err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if code := kerr.TypedErrorForCode(p.ErrorCode); code != nil {
					return nil, unlisted(t.Topic, p.Partition, code)
				}
				offsets[index[placement.ID{Topic: t.Topic, Partition: p.Partition}]] = p.Offset
			}
		}
	}
	return offsets, nil
}

func unlisted(topic string, partition int32, code *kerr.Error) error {
	return kafkaerr.New(code, "the offsets of %s-%d cannot be listed (%s); try again, or leave that partition out",
		topic, partition, code.Message)
}
