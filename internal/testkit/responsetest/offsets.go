package responsetest

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The special timestamps of ListOffsets.
const (
	latest   = -1
	earliest = -2
)

// listed is one partition of a ListOffsets response.
type listed struct {
	*exchange
	partition *partition
	asked     kmsg.ListOffsetsRequestTopicPartition
	offset    int64
	isolation int8
}

func (c *Checker) checkListOffsets(x *exchange, resp *kmsg.ListOffsetsResponse) {
	req := x.req.(*kmsg.ListOffsetsRequest)
	if req.ReplicaID != none {
		return // it is not a consumer
	}
	asked := map[fetchKey]kmsg.ListOffsetsRequestTopicPartition{}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			asked[fetchKey{topic: t.Topic, index: p.Partition}] = p
		}
	}
	for _, t := range resp.Topics {
		for _, got := range t.Partitions {
			query, ok := asked[fetchKey{topic: t.Topic, index: got.Partition}]
			if !ok || got.ErrorCode != 0 {
				continue
			}
			l := listed{x, c.partition(x, t.Topic, topicID{}, got.Partition), query, got.Offset, req.IsolationLevel}
			if len(got.OldStyleOffsets) > 0 {
				l.offset = got.OldStyleOffsets[0]
			}
			switch {
			case req.Version == 0 && (query.Timestamp >= 0 || len(got.OldStyleOffsets) == 0):
				// Version 0 searches by the times of files.
			case query.Timestamp == latest:
				c.checkEnd(l)
			case query.Timestamp == earliest:
				c.checkStart(l)
			case query.Timestamp >= 0:
				c.checkSearch(l)
			}
		}
	}
}

func (c *Checker) checkEnd(l listed) {
	p, name := l.partition, "end"
	if l.isolation == readCommitted {
		name = "stable end"
	}
	heldBack := l.isolation == readCommitted && (p.transactional || c.forgotTransactions)
	written, before := p.acknowledged.before(l.horizon.tick), p.ends[l.isolation].before(l.horizon.tick)
	switch {
	case l.offset < written && !heldBack:
		c.breach(EndCoversWrites,
			l.describe(p, "the %s is %d, but writes up to %d were acknowledged", name, l.offset, written))
	case l.offset < max(before, 0):
		example := l.describe(p, "the %s is %d, but has been %d", name, l.offset, before)
		if heldBack && (p.trimmed || c.forgotTransactions) && l.offset > 0 {
			// A transaction whose beginning is deleted holds the stable end at the log start, but only on the replicas
			// that have seen it. An earlier leader may have copied the log later.
			c.noteAbsence(l.exchange, p, l.offset-1, EndNeverFalls, example)
		} else {
			c.breach(EndNeverFalls, example)
		}
	}
	p.ends[l.isolation].raise(c.now, l.offset)
	p.ends[0].raise(c.now, l.offset)
}

func (c *Checker) checkStart(l listed) {
	p := l.partition
	example := l.describe(p, "the start is %d", l.offset)
	if l.offset < 0 {
		c.breach(StartInLog, example)
		return
	}
	p.trimmed = p.trimmed || l.offset > 0
	c.settleAbsences(l.exchange, p, l.asked.CurrentLeaderEpoch, l.offset)
	c.noteAbsence(l.exchange, p, l.offset-1, StartInLog, example)
	// No later end may be below this start.
	p.ends[0].raise(c.now, l.offset)
}

// checkSearch looks for the last batch that the search should have found. If retention has deleted that one, it has
// deleted all before it too.
func (c *Checker) checkSearch(l listed) {
	p := l.partition
	if p.compacted {
		return
	}
	limit := p.ends[l.isolation].before(l.horizon.tick)
	if l.offset != none {
		limit = min(limit, l.offset)
	}
	for _, b := range slices.Backward(p.batches[:p.find(limit)]) {
		if b.fetched != 0 && b.hasRecords() && b.MaxTimestamp >= l.asked.Timestamp {
			example := l.describe(p, "the time %d is found at offset %d, although the batch at %d has the time %d",
				l.asked.Timestamp, l.offset, b.BaseOffset, b.MaxTimestamp)
			c.noteAbsence(l.exchange, p, b.BaseOffset, SearchPassesNothing, example)
			return
		}
	}
}

func (c *Checker) checkEpochEnds(x *exchange, resp *kmsg.OffsetForLeaderEpochResponse) {
	asked := map[fetchKey]int32{}
	for _, t := range x.req.(*kmsg.OffsetForLeaderEpochRequest).Topics {
		for _, p := range t.Partitions {
			asked[fetchKey{topic: t.Topic, index: p.Partition}] = p.LeaderEpoch
		}
	}
	for _, t := range resp.Topics {
		for _, got := range t.Partitions {
			if epoch, ok := asked[fetchKey{topic: t.Topic, index: got.Partition}]; ok && got.ErrorCode == 0 {
				c.checkEpochEnd(x, c.partition(x, t.Topic, topicID{}, got.Partition), epoch, got.EndOffset)
			}
		}
	}
}

func (c *Checker) checkEpochEnd(x *exchange, p *partition, epoch int32, end int64) {
	for _, b := range p.batches[p.find(end):] {
		if b.fetched != 0 && b.fetched < x.horizon.tick && b.LeaderEpoch == epoch && epoch >= 0 {
			c.breach(EpochCoversRecords, x.describe(p, "epoch %d ends at %d, but offset %d was fetched under it",
				epoch, end, b.LastOffset()))
			return
		}
	}
}
