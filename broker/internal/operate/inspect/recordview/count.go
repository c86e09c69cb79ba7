package recordview

import (
	"context"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
)

// The most that a broker reads to count records. Only reading tells them from the offsets of markers, of aborted
// records and of compaction's gaps. Nobody has asked for a count, so it must be too cheap to need a quota.
const (
	countScanBytes = 1 << 20
	countOffsets   = 50_000
)

// countPartitions counts the matches of all partitions, or reads nothing if their sizes say that this is not cheap.
func (s *scan) countPartitions(t *replica.Topic, partitions []progress) {
	queue := s.openAll(t, partitions)
	var offsets int64
	var bytes float64
	for _, p := range queue {
		l, wanted := p.log.Log, p.at.Skips.Count(p.at.Readable.From, p.at.Next)
		stored := p.at.Skips.Count(l.SegmentAt(l.LocalStart()).Base(), l.EndOffset())
		offsets += wanted
		bytes += float64(l.Size()) * float64(wanted) / float64(max(stored, 1))
		if offsets > countOffsets || bytes > countScanBytes || p.log.IsRemote(p.at.Readable.From) {
			s.exhausted = true
			return
		}
	}
	for _, p := range queue {
		s.takeTurn(p.log, p.at, bestRank, wholeTurn())
	}
}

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
	// Unknown says that partitions are missing from Records, and from the topic's sizes.
	Unknown bool
}

// CountTopic counts the records of a topic that is small enough.
func CountTopic(ctx context.Context, c relay.Caller, t topicview.Detail) TopicCount {
	if t.Offline > 0 || t.Health == topicview.Unknown || len(t.Silent) > 0 {
		return TopicCount{Unknown: true}
	}
	offsets := TopicCount{Records: t.Records, Counted: t.Records == 0}
	if t.Records == 0 || t.Records > countOffsets || t.Bytes > countScanBytes {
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
