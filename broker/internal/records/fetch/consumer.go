package fetch

import (
	"io"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/replication/wholelog"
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
	// No response has more records than bytes. More offsets than that are gaps.
	bytes := int64(p.size())
	f.req.Meter().Read(p.topic.Name, bytes, min(p.estimateOffsets(), bytes))
	f.noteRefetch(p)
}

// estimateOffsets returns about how many offsets p adds to the response, without reading a file.
func (p *partitionFetch) estimateOffsets() int64 {
	s := &p.slice
	if p.converted != nil {
		s = &p.converted.slice
	}
	if chunk, remote := s.File.(wholelog.Chunk); remote {
		return chunk.EstimateOffsets(s, p.FetchOffset)
	}
	if count := s.CountOffsets(p.FetchOffset); count > 0 {
		return count
	}
	// A copy of remote records, or of a batch that was trimmed, has no segment that could tell.
	return countOffsets(p.copied, p.FetchOffset)
}

// countOffsets returns how many offsets the whole batches in records have from an offset on.
func countOffsets(records []byte, from int64) (count int64) {
	for len(records) > 0 {
		e, err := batch.ReadEntry(records)
		if err != nil || e.Size > len(records) {
			break
		}
		count, records = max(e.LastOffset+1-from, 0), records[e.Size:]
	}
	return count
}

// noteRefetch has the records of p checked in the background if they are sent again and again.
func (f *fetch) noteRefetch(p *partitionFetch) {
	if !p.remote.read && f.handler.refetches.note(p.partition.Log, p.readOffset(), f.arrived) {
		f.handler.refetched(p.partition.Log, p.readOffset(), p.size())
	}
}
