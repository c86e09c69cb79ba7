package fetch

import (
	"io"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/activity"
	"gregor/internal/protocol/topickey"
	"gregor/log"
	"gregor/log/batch"
)

// readForConsumer reads a partition up to the high watermark or the last stable offset of the local replica.
func (f *fetch) readForConsumer(p *partitionFetch) error {
	if err := f.checkReplica(p); err != nil {
		return err
	}
	if closed := p.partition.CheckOpen(p.config.Readable, topickey.ReadEnabled); closed != nil {
		return f.withholdClosed(p, closed)
	}
	if err := p.checkDivergence(); err != nil {
		return err
	}
	if !p.diverging && f.rack != "" {
		f.redirectToFollower(p)
	}
	if p.diverging || p.redirected {
		p.readWatermarks()
		return nil
	}
	if p.skipsUnfinished() {
		return kerr.KafkaStorageError
	}
	if err := f.readRecords(p, int(p.MaxBytes)); err != nil {
		return err
	}
	if p.exhausted && p.emptyBatch == nil {
		f.endAtFetchOffset(p)
		f.withholdFalseEnd(p)
	}
	return nil
}

// leaveOutTrimmed keeps a consumer from getting the records below the log start, which the batch that holds it has
// until they are erased, and in tiered storage for longer. That batch is then cut in memory, and sent alone.
func (p *partitionFetch) leaveOutTrimmed() error {
	s := &p.slice
	if p.forFollower() || s.Size == 0 || s.Size < s.FirstBatch || s.Offset >= p.logStart {
		return nil
	}
	stored := make([]byte, s.FirstBatch)
	if _, err := io.ReadFull(io.NewSectionReader(s.File, s.Pos, int64(s.FirstBatch)), stored); err != nil {
		return err
	}
	if batch.Verify(stored) != nil {
		return nil // a new checksum would hide the damage from the client
	}
	// Compaction may have left no later record in it. Not every client can be sent an empty batch.
	if kept, cut, _ := batch.CutBelow(stored, p.logStart); cut && len(kept) > batch.HeaderSize {
		s.Release()
		p.slice, p.copied = log.Slice{Size: len(kept), Older: true}, kept // waiting would not lengthen it
	}
	return nil
}

// skipsUnfinished reports whether the read would pass missing offsets of a topic whose groups must finish every record.
// Their commits would let retention delete those records as soon as the files are put back.
func (p *partitionFetch) skipsUnfinished() bool {
	l := p.partition.Log
	if len(l.Losses()) == 0 || p.config.RetentionGroups == nil {
		return false
	}
	// If the oldest segments are missing, a new consumer begins behind them.
	return l.FirstMissing(p.FetchOffset) == p.FetchOffset ||
		p.FetchOffset == l.StartOffset() && l.FirstMissing(0) < p.FetchOffset
}

// checkReplica returns why this broker cannot serve the partition to the consumer. A follower serves those that know of
// follower fetching (KIP-392). A replica that neither leads nor follows serves nobody, because it no longer hears of
// new records or truncations.
func (f *fetch) checkReplica(p *partitionFetch) error {
	if p.leadership.Follower != nil && (f.client.Version >= rackVersion || f.sender.replicaID == debuggerID) {
		return p.checkEpoch()
	}
	return p.checkLeader()
}

// noteConsumed accounts for records that go to a consumer.
func (f *fetch) noteConsumed(p *partitionFetch) {
	if f.handler.countTraffic {
		p.partition.Topic.Traffic.FetchedBytes.Add(int64(p.size()))
	}
	f.req.Meter().Fetched(p.topic.Name, p.fetched())
	f.noteRefetch(p)
}

// fetched describes the records of p without reading them.
func (p *partitionFetch) fetched() activity.Fetched {
	out := activity.Fetched{Partition: p.Partition.Partition, From: p.FetchOffset, Bytes: int64(p.size())}
	if p.converted != nil {
		// Converted records may need more room than the response has, so the count is never exact.
		out.Records, _ = p.converted.slice.CountOffsets(p.FetchOffset)
	} else {
		out.Records, out.Exact = p.slice.CountOffsets(p.FetchOffset)
	}
	return out
}

// noteRefetch has the records of p checked in the background if they are sent again and again.
func (f *fetch) noteRefetch(p *partitionFetch) {
	if !p.remote.read && f.handler.refetches.note(p.partition.Log, p.readOffset(), f.arrived) {
		f.handler.refetched(p.partition.Log, p.readOffset(), p.size())
	}
}
