package remote

import (
	"context"

	"gregor/internal/protocol"
)

// earliestLocal asks ListOffsets, from version 8 on, for the first offset on the leader's disk.
const earliestLocal = -4

// storeUsage is the part of a gregor's answer that a link needs.
type storeUsage struct {
	Bytes   int64 `json:"size_bytes"`
	Unknown int   `json:"unknown_partitions"`
}

// TieredSizes estimates the bytes of tiered topics in both tiers, given their Sizes. It is -1 if there is no way to tell.
func (c *Client) TieredSizes(ctx context.Context, topics map[string]Topic, onDisk map[string]int64) map[string]int64 {
	const question = protocol.Question[protocol.Subject, storeUsage](protocol.DescribeTiering)
	// After an error, the offsets are -1.
	starts, _ := c.Starts(ctx, topics)
	localStarts, _ := c.listOffsets(ctx, topics, earliestLocal)
	ends, _ := c.Ends(ctx, topics)
	sizes := make(map[string]int64, len(topics))
	for name := range topics {
		sizes[name] = extrapolate(onDisk[name], starts[name], localStarts[name], ends[name])
		if sizes[name] == onDisk[name] {
			continue
		}
		usage, err := Ask(ctx, c, question, protocol.Subject{Name: name}, "DESCRIBE on topic "+name)
		if err == nil && usage.Unknown == 0 && usage.Bytes > 0 {
			sizes[name] = onDisk[name] + usage.Bytes // a segment that is in both tiers counts twice
		}
	}
	return sizes
}

// extrapolate assumes that remote records are as large as local ones, since Kafka's protocol does not show their size.
func extrapolate(onDisk int64, starts, localStarts, ends []int64) int64 {
	const maxBytes = 1 << 50 // keeps sums from overflowing
	var remote, local float64
	for n, start := range starts {
		if onDisk < 0 || start < 0 || localStarts[n] < start || ends[n] < localStarts[n] {
			return -1
		}
		remote += float64(localStarts[n] - start)
		local += float64(ends[n] - localStarts[n])
	}
	switch {
	case remote == 0:
		return onDisk
	case local == 0:
		return -1
	}
	return onDisk + int64(min(float64(onDisk)*remote/local, maxBytes))
}
