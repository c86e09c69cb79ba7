package groupview

import (
	"context"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/config"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
)

// The timestamps with which ListOffsets asks for the ends of a partition.
const (
	timeLatest   = -1
	timeEarliest = -2
)

// maxRanges limits the numbers and ranges in the selectors of one topic.
const maxRanges = 1000

// resetPartition is a partition that a reset moves an offset in.
type resetPartition struct {
	topic     string
	partition int32
	leader    int32
}

// selectPartitions returns the partitions that selectors such as "orders" and "orders:0-3,7" name, sorted.
func selectPartitions(ctx context.Context, c relay.Caller, selectors []string) ([]resetPartition, error) {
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
	topics := slices.Sorted(maps.Keys(ranges))
	leaders, err := readableTopics(ctx, c, topics)
	if err != nil {
		return nil, err
	}
	var selected []resetPartition
	for _, topic := range topics {
		named, err := parseRanges(topic, ranges[topic], int32(len(leaders[topic])))
		if err != nil {
			return nil, err
		}
		for n, leader := range leaders[topic] {
			if named.Has(int32(n)) {
				selected = append(selected, resetPartition{topic, int32(n), leader})
			}
		}
		if len(selected) > MaxMoves {
			return nil, tooManyMoves()
		}
	}
	return selected, nil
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

// readableTopics returns the leaders of the partitions of topics. As for a commit, the user needs READ on them.
func readableTopics(ctx context.Context, c relay.Caller, topics []string) (map[string][]int32, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	user, req := c.Request(), kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation = false
	for _, topic := range topics {
		if err := user.Check(api.Read, api.Topic(topic)); err != nil {
			return nil, err
		}
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	resp, err := relay.Send[*kmsg.MetadataResponse](ctx, c, c.Cluster().Self, req)
	if err != nil {
		return nil, err
	}
	leaders := make(map[string][]int32, len(topics))
	for _, t := range resp.Topics {
		if t.ErrorCode != 0 || t.Topic == nil {
			continue
		}
		slices.SortFunc(t.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int {
			return int(a.Partition - b.Partition)
		})
		for _, p := range t.Partitions {
			leaders[*t.Topic] = append(leaders[*t.Topic], p.Leader)
		}
	}
	for _, topic := range topics {
		if leaders[topic] == nil {
			return nil, kafkaerr.New(kerr.UnknownTopicOrPartition, "topic %.250q does not exist; check its name", topic)
		}
	}
	return leaders, nil
}

// boundedMoves returns a move for each partition, with the bounds of its partition but without offsets.
func boundedMoves(ctx context.Context, c relay.Caller, selected []resetPartition) ([]Move, error) {
	starts, err := listOffsets(ctx, c, selected, timeEarliest)
	if err != nil {
		return nil, err
	}
	ends, err := listOffsets(ctx, c, selected, timeLatest)
	if err != nil {
		return nil, err
	}
	moves := make([]Move, len(selected))
	for i, p := range selected {
		moves[i] = Move{Topic: p.topic, Partition: p.partition, Start: starts[i], End: max(starts[i], ends[i])}
	}
	return moves, nil
}

// listOffsets returns the offset of a timestamp in each partition, or -1 if no record is that new.
func listOffsets(ctx context.Context, c relay.Caller, selected []resetPartition, timestamp int64) ([]int64, error) {
	requests, index := make(map[int32]*kmsg.ListOffsetsRequest), make(map[resetPartition]int, len(selected))
	for i, p := range selected {
		if p.leader < 0 {
			return nil, unlisted(p.topic, p.partition, kerr.LeaderNotAvailable)
		}
		req := requests[p.leader]
		if req == nil {
			req = kmsg.NewPtrListOffsetsRequest()
			req.ReplicaID, requests[p.leader] = -1, req
		}
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.topic {
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.topic})
		}
		query, t := kmsg.NewListOffsetsRequestTopicPartition(), &req.Topics[len(req.Topics)-1]
		query.Partition, query.Timestamp = p.partition, timestamp
		t.Partitions, index[p] = append(t.Partitions, query), i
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
				offsets[index[resetPartition{t.Topic, p.Partition, leader}]] = p.Offset
			}
		}
	}
	return offsets, nil
}

func unlisted(topic string, partition int32, code *kerr.Error) error {
	return kafkaerr.New(code, "the offsets of %s-%d cannot be listed (%s); try again, or leave that partition out",
		topic, partition, code.Message)
}
