package fetcher

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/placement"
	"gregor/log/batch"
)

// sourceBatch is where a copied batch ends, and its leader epoch at the source. The log has the local epoch instead, so
// a new leader has the zero value until it has copied or compared its last batch.
type sourceBatch struct {
	end   int64
	epoch int32
}

func sourceBatchOf(e batch.Entry) sourceBatch {
	return sourceBatch{end: e.LastOffset + 1, epoch: e.LeaderEpoch}
}

// planEpochCheck is for compacted topics, where the source may have removed every record that would show a truncation.
// What its retention removes is deleted here too.
func (f *fetcher) planEpochCheck(c *cursor) {
	last := c.currentStatus().lastBatch
	stored := c.Log.StartOffset() < last.end && last.end <= c.Log.EndOffset()
	if stored && last.epoch >= 0 && c.Topic.Config().CleanupPolicy.Compact {
		f.epochDue[c] = struct{}{}
	}
}

// askEpochEnds asks where the epochs of the last copied batches end at the source, as a consumer does (KIP-320).
func (f *fetcher) askEpochEnds(ctx context.Context) error {
	defer clear(f.epochDue)
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = -1
	if _, err := f.conn.Version(req); err != nil {
		return nil // only the records can tell
	}
	asked := map[placement.ID]*cursor{}
	topics := map[string][]kmsg.OffsetForLeaderEpochRequestTopicPartition{}
	for c := range f.epochDue {
		asked[placement.ID{Topic: c.Topic.Name, Partition: c.Index}] = c
		topics[c.Topic.Name] = append(topics[c.Topic.Name], kmsg.OffsetForLeaderEpochRequestTopicPartition{
			Partition: c.Index, CurrentLeaderEpoch: c.leader.epoch, LeaderEpoch: c.currentStatus().lastBatch.epoch,
		})
	}
	for name, partitions := range topics {
		req.Topics = append(req.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: name, Partitions: partitions})
	}
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	resp, err := req.RequestWith(ctx, f.conn)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, r := range t.Partitions {
			if c := asked[placement.ID{Topic: t.Topic, Partition: r.Partition}]; f.session.Has(c) {
				f.noteEpochEnd(c, r)
			}
		}
	}
	return nil
}

// noteEpochEnd ignores a lasting refusal, because an old Kafka answers only those who have the rights of a broker.
func (f *fetcher) noteEpochEnd(c *cursor, r kmsg.OffsetForLeaderEpochResponseTopicPartition) {
	last := c.currentStatus().lastBatch
	switch err := kerr.ErrorForCode(r.ErrorCode); {
	case kerr.IsRetriable(err):
		f.release(c, refusal(err))
	case err == nil && r.EndOffset >= 0 && r.EndOffset < last.end:
		c.truncation = failf("leader epoch %d ends at offset %d at the source and at %d in this copy, so the source was "+
			"truncated; %s", last.epoch, r.EndOffset, last.end, keepOrCopyAgain)
	}
}
