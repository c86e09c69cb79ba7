package inventory

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/config"
	"gregor/cmd/gregor/internal/admin"
	"gregor/cmd/gregor/internal/connect"
)

// Select returns the partitions of a topic that ranges such as "0-3,7" name, in order. "all" names every partition.
func Select(ctx context.Context, s *admin.Session, topic, ranges string) ([]int32, error) {
	detail, err := connect.Topic(ctx, s.Admin, topic)
	if err != nil {
		return nil, err
	}
	partitions := slices.Sorted(maps.Keys(detail.Partitions))
	if ranges == "all" {
		return partitions, nil
	}
	set, err := config.ParsePartitionSet(ranges)
	if err != nil {
		return nil, err
	}
	if partitions = slices.DeleteFunc(partitions, func(p int32) bool { return !set.Has(p) }); len(partitions) == 0 {
		return nil, fmt.Errorf("topic %q has partitions 0 to %d, and %q names none of them",
			topic, len(detail.Partitions)-1, ranges)
	}
	return partitions, nil
}
