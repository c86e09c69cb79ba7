package broker

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/replica"
	"gregor/wire"
)

// DeleteRecords (key 21), versions 0 to 2: moves the log start of partitions forward (KIP-107).
//
//   - Offset -1 is the high watermark; one above it is out of range; one below the log start changes nothing.
//   - Acknowledged records count as below the high watermark: the request waits for their sync, up to its timeout.
//   - Topics without delete in cleanup.policy refuse (POLICY_VIOLATION), internal ones too (INVALID_TOPIC_EXCEPTION).
//   - The answer comes when the new starts are durable, with one write for all of the request. Segments that lie below go a moment later.

// toHighWatermark asks for all records that can be read.
const toHighWatermark = -1

func (b *Broker) handleDeleteRecords(ctx context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.DeleteRecordsRequest)
	resp := kmsg.NewPtrDeleteRecordsResponse()
	var deletions []recordDeletion
	var waits []barrierWait
	for i := range r.Topics {
		in := &r.Topics[i]
		if len(in.Partitions) == 0 {
			continue
		}
		out := kmsg.NewDeleteRecordsResponseTopic()
		out.Topic = in.Topic
		// Deletions point into this slice, so appending must not move it.
		out.Partitions = make([]kmsg.DeleteRecordsResponseTopicPartition, 0, len(in.Partitions))
		last := make(map[int32]int, len(in.Partitions)) // of a partition that is there twice the last one counts
		for j := range in.Partitions {
			last[in.Partitions[j].Partition] = j
		}
		for j, p := range in.Partitions {
			if last[p.Partition] != j {
				continue
			}
			out.Partitions = append(out.Partitions, kmsg.NewDeleteRecordsResponseTopicPartition())
			one := &out.Partitions[len(out.Partitions)-1]
			one.Partition, one.LowWatermark = p.Partition, -1
			part, start, err := b.newLogStart(in.Topic, p.Partition, p.Offset)
			if err != nil {
				one.ErrorCode = kafkaerr.Code(err)
				continue
			}
			d := recordDeletion{partition: part, start: start, result: one}
			deletions = append(deletions, d)
			waits = append(waits, barrierWait{partition: part, end: start, done: d.setError})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return newSyncBarrier(ctx, req, waits, syncTimeout(r.TimeoutMillis)).then(func() kmsg.Response {
		b.deleteRecords(deletions, resp)
		return resp
	})
}

// recordDeletion is one partition of a DeleteRecords request.
type recordDeletion struct {
	partition *replica.Partition
	start     int64
	result    *kmsg.DeleteRecordsResponseTopicPartition
}

func (d recordDeletion) setError(err error) { d.result.ErrorCode = kafkaerr.Code(err) }

// deleteRecords moves the log starts of the partitions that have no error, and makes them durable.
func (b *Broker) deleteRecords(deletions []recordDeletion, resp *kmsg.DeleteRecordsResponse) {
	moved := false
	for _, d := range deletions {
		if err := d.partition.CheckLeader(); err != nil && d.result.ErrorCode == 0 {
			d.setError(err) // leadership moved while another partition was waited for
		}
		if d.result.ErrorCode != 0 {
			continue
		}
		if err := d.partition.Log.MoveStart(d.start); err != nil {
			d.setError(err)
			continue
		}
		d.result.LowWatermark, moved = d.partition.Log.StartOffset(), true
	}
	if !moved {
		return
	}
	if err := b.dir.CheckpointStarts(); err != nil {
		b.logger.Error("log start offsets cannot be written: records that were deleted may come back after a crash", "error", err)
		failDeletes(resp)
	}
	b.retentionChanged()
}

// newLogStart checks one partition of a request and returns where its log is to start. The offset is fixed when the
// request arrives, so that records written while it waits are kept.
func (b *Broker) newLogStart(name string, number int32, offset int64) (*replica.Partition, int64, error) {
	t := b.catalog.ByName(name)
	if t != nil && t.Internal {
		return nil, 0, fmt.Errorf("records of internal topic %s: %w", name, kerr.InvalidTopicException)
	}
	p, err := replica.Leader(t, number, -1)
	if err != nil {
		return nil, 0, err
	}
	if !t.Config().CleanupPolicy.Delete {
		return nil, 0, fmt.Errorf("cleanup.policy of %s has no delete: %w", name, kerr.PolicyViolation)
	}
	end, _ := p.AcknowledgedEnd()
	if offset == toHighWatermark {
		offset = end
	}
	if offset < 0 || offset > end {
		return nil, 0, kerr.OffsetOutOfRange
	}
	return p, offset, nil
}

// failDeletes makes an answer one of a disk that failed.
func failDeletes(resp *kmsg.DeleteRecordsResponse) {
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			if p := &resp.Topics[i].Partitions[j]; p.ErrorCode == 0 {
				p.LowWatermark, p.ErrorCode = -1, kerr.KafkaStorageError.Code
			}
		}
	}
}
