package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/protocol/placement"
)

// Partition is a partition as Metadata describes it.
type Partition struct {
	placement.ID
	Replicas, ISR []int32
	TopicID       [16]byte
	Internal      bool
	Leader        int32 // negative if there is none
	LeaderEpoch   int32
	Bounds        // set by ReadBounds
}

// Selection names partitions. For each topic it has lists such as "0-3,7" or "all", or no list for all partitions.
type Selection map[string][]string

// ParseSelection reads selectors such as "orders" and "orders:0-3,7".
func ParseSelection(selectors []string) Selection {
	s := Selection{}
	for _, selector := range selectors {
		topic, list, found := strings.Cut(selector, ":")
		if !found {
			list = "all"
		}
		s[topic] = append(s[topic], list)
	}
	return s
}

// CutPartition splits the name by which pages and messages call a partition, such as "orders-3". It reports false
// unless the part before the number is one of the topics, and the whole name is not.
func CutPartition(name string, topics []string) (topic, number string, ok bool) {
	topic, number, ok = cutNumber(name)
	return topic, number, ok && slices.Contains(topics, topic) && !slices.Contains(topics, name)
}

func cutNumber(name string) (topic, number string, ok bool) {
	topic, number, _ = strings.CutLast(name, "-")
	_, err := strconv.ParseUint(number, 10, 31)
	return topic, number, err == nil && !strings.Contains(topic, ":")
}

// ResolveSelectors rewrites each selector that names a partition, such as "orders-3", for [ParseSelection].
func ResolveSelectors(ctx context.Context, c Cluster, selectors []string) ([]string, error) {
	var names []string
	resolved := slices.Clone(selectors)
	for i, selector := range selectors {
		if _, _, ok := cutNumber(selector); !ok {
			continue
		}
		if names == nil {
			// Asking for the name itself would count as a denied request for a user with rights on single topics.
			topics, err := DescribeTopics(ctx, c, Target{}, nil)
			if err != nil {
				return nil, err
			}
			names = slices.Collect(maps.Keys(topics))
		}
		if topic, number, ok := CutPartition(selector, names); ok {
			resolved[i] = topic + ":" + number
		}
	}
	return resolved, nil
}

// UnknownTopicError names a topic that does not exist.
type UnknownTopicError struct{ Topic string }

func (e UnknownTopicError) Error() string {
	return fmt.Sprintf("topic %.250q does not exist; check its name", e.Topic)
}

func (UnknownTopicError) Unwrap() error { return kerr.UnknownTopicOrPartition }

// Select returns the partitions of a selection, sorted by topic and number.
func Select(ctx context.Context, c Cluster, s Selection) (selected []Partition, err error) {
	if len(s) == 0 {
		return nil, nil // the broker would describe every topic
	}
	names := slices.Sorted(maps.Keys(s))
	topics, err := DescribeTopics(ctx, c, Target{}, names)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if topics[name] == nil {
			return nil, UnknownTopicError{name}
		}
		numbers, err := PartitionNumbers(name, len(topics[name]), s[name]...)
		if err != nil {
			return nil, err
		}
		for _, n := range numbers {
			selected = append(selected, topics[name][n])
		}
	}
	return selected, nil
}

// DescribeTopics returns the sorted partitions of the topics that exist, or of all for no names.
func DescribeTopics(ctx context.Context, c Cluster, from Target, names []string) (map[string][]Partition, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation = false
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := request[*kmsg.MetadataResponse](ctx, c, from, req)
	if err != nil {
		return nil, err
	}
	topics := make(map[string][]Partition, len(names))
	for _, t := range resp.Topics {
		code := kerr.TypedErrorForCode(t.ErrorCode)
		if t.Topic == nil || code == kerr.UnknownTopicOrPartition || code == kerr.InvalidTopicException {
			continue
		}
		name := *t.Topic
		if code != nil {
			return nil, fmt.Errorf("topic %.250q: %w", name, code)
		}
		for _, p := range t.Partitions {
			topics[name] = append(topics[name], Partition{
				ID: placement.ID{Topic: name, Partition: p.Partition}, TopicID: t.TopicID,
				Replicas: p.Replicas, ISR: p.ISR, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch,
				// Apache Kafka does not mark all of its own topics.
				Internal: t.IsInternal || systemtopic.IsInternal(name),
			})
		}
		slices.SortFunc(topics[name], func(a, b Partition) int { return cmp.Compare(a.Partition, b.Partition) })
	}
	return topics, nil
}

// ReplicationFactor returns the fewest replicas that one of the partitions has, since a move adds some for a while.
func ReplicationFactor(partitions []Partition) (factor int) {
	for _, p := range partitions {
		if factor == 0 || len(p.Replicas) < factor {
			factor = len(p.Replicas)
		}
	}
	return factor
}

// PartitionNumbers returns the numbers that the lists of a [Selection] name in a topic with count partitions, in order.
// A partition that the topic lacks is an error, unless it lies within an open range such as "4-".
func PartitionNumbers(topic string, count int, lists ...string) (numbers []int32, err error) {
	var named config.PartitionSet
	for _, list := range lists {
		for item := range strings.SplitSeq(list, ",") {
			span, err := parseRange(topic, int32(count), strings.TrimSpace(item))
			if err != nil {
				return nil, err
			}
			named = named.With(span)
		}
	}
	for n := range int32(count) {
		if len(lists) == 0 || named.Has(n) {
			numbers = append(numbers, n)
		}
	}
	return numbers, nil
}

func parseRange(topic string, count int32, text string) (config.PartitionSet, error) {
	if text == "all" {
		return config.AllPartitions(), nil
	}
	span, rangeErr := config.ParsePartitionSet(text)
	first, last, _ := strings.Cut(text, "-")
	highest, numberErr := strconv.ParseInt(cmp.Or(last, first), 10, 32)
	if rangeErr != nil || numberErr != nil {
		return span, errorf(kerr.InvalidRequest,
			"%.40q is not a partition or a range of partitions such as 3, 0-3,7 or 4-", text)
	}
	if int32(highest) >= count {
		return span, errorf(kerr.UnknownTopicOrPartition,
			"there is no partition %d: topic %q has partitions 0 to %d", highest, topic, count-1)
	}
	return span, nil
}
