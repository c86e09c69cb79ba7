package recordview

import (
	"context"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/internal/protocol"
)

// countScanBytes is how much a broker reads to count records. Only reading tells them from the offsets of markers, of
// aborted records and of compaction's gaps.
const countScanBytes = 32 << 20

// Count returns the number of records that a read_committed consumer gets from each partition of q. It leaves out the
// partitions that it cannot count to their start, and all of them for a user who may not read the topic.
func Count(ctx context.Context, c relay.Caller, q protocol.CountQuery) (map[int32]int64, error) {
	counts := map[int32]int64{}
	if !c.Request().May(api.Read, api.Topic(q.Topic)) { // asking would be logged as a denial
		return counts, nil
	}
	l, err := layoutOf(ctx, c, q.Topic, toContinue)
	if err != nil {
		return nil, err
	}
	in := stepRequest{Backward: true, AnyKey: true, Count: true, Records: 1, Cut: 1, ScanBytes: countScanBytes}
	for partition, below := range q.Below {
		if err := l.checkPartition(partition); err != nil {
			return nil, err
		}
		in.Partitions = append(in.Partitions, position{partition, below})
	}
	g, err := gather(ctx, c, l, in)
	for _, p := range g.partitions {
		undecided := p.Held > 0 && q.Below[p.Partition] > p.Readable.To
		if p.Opened && p.Code == 0 && p.Next <= p.Readable.From && !undecided {
			counts[p.Partition] = p.Matches
		}
	}
	return counts, err
}

// TopicCount is the number of records in a topic. Unless Counted is set, it is the number of its offsets.
type TopicCount struct {
	Records int64
	Counted bool
}

// CountTopic counts the records of a topic that is small enough.
func CountTopic(ctx context.Context, c relay.Caller, t topicview.Detail) TopicCount {
	offsets := TopicCount{Records: t.Records, Counted: t.Records == 0}
	if t.Records == 0 || t.Bytes > countScanBytes || len(t.Silent) > 0 {
		return offsets
	}
	q := protocol.CountQuery{Topic: t.Name, Below: make(map[int32]int64)}
	for partition := range t.Partitions {
		q.Below[partition] = atEnd
	}
	counts, err := Count(ctx, c, q)
	if err != nil || len(counts) < len(q.Below) {
		return offsets
	}
	all := TopicCount{Counted: true}
	for _, n := range counts {
		all.Records += n
	}
	return all
}
