package position

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/broker/config"
)

// Partitions returns the partitions of a topic that lists such as "0-3,7" name, in order. No list, or "all", names
// every partition. A partition that the topic lacks is an error, unless it lies in an open range such as "4-".
func Partitions(topic kadm.TopicDetail, lists ...string) ([]int32, error) {
	partitions, text := slices.Sorted(maps.Keys(topic.Partitions)), strings.Join(lists, ",")
	if len(lists) == 0 || text == "all" {
		return partitions, nil
	}
	var named config.PartitionSet
	for item := range strings.SplitSeq(text, ",") {
		span, err := config.ParsePartitionSet(item)
		if err != nil {
			return nil, err
		}
		count := int32(len(partitions))
		if overhangs := span.Has(count) && !span.Has(math.MaxInt32); overhangs || !slices.ContainsFunc(partitions, span.Has) {
			return nil, fmt.Errorf("there is no partition %s: topic %q has partitions 0 to %d",
				lastNumber(item), topic.Topic, count-1)
		}
		named = named.With(span)
	}
	return slices.DeleteFunc(partitions, func(p int32) bool { return !named.Has(p) }), nil
}

// lastNumber returns the 7 of "7", "0-7" or "7-".
func lastNumber(span string) string {
	span = strings.Trim(span, " -")
	return span[strings.LastIndex(span, "-")+1:]
}
