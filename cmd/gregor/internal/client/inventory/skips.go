package inventory

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol"
	"gregor/log/skipped"
)

// Skips returns the offsets that restores have skipped in the partitions whose ends were listed. It needs a request of
// its own, because kadm drops tagged fields. A leader that does not tell leaves its partitions out.
func Skips(ctx context.Context, client *kgo.Client, ends kadm.ListedOffsets) map[kadm.Partition]skipped.Ranges {
	const earliest = -2 // never waits
	req := kmsg.NewPtrListOffsetsRequest()
	for topic, partitions := range ends {
		t := kmsg.ListOffsetsRequestTopic{Topic: topic}
		for _, end := range partitions {
			if end.Err == nil && end.Offset >= skipped.MinOffsets {
				query := kmsg.NewListOffsetsRequestTopicPartition()
				query.Partition, query.Timestamp = end.Partition, earliest
				query.UnknownTags.Set(protocol.SkipsTag, []byte{1})
				t.Partitions = append(t.Partitions, query)
			}
		}
		if len(t.Partitions) > 0 {
			req.Topics = append(req.Topics, t)
		}
	}
	if len(req.Topics) == 0 {
		return nil
	}
	skips := map[kadm.Partition]skipped.Ranges{}
	for _, shard := range client.RequestSharded(ctx, req) {
		if shard.Err != nil {
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				id := kadm.Partition{Topic: t.Topic, Partition: p.Partition}
				skips[id] = skipped.Decode(protocol.Tagged(&p.UnknownTags, protocol.SkipsTag))
			}
		}
	}
	return skips
}
