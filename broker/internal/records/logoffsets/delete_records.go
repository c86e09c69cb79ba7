package logoffsets

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/syncbarrier"
	"gregor/broker/internal/replication/wholelog"
	"gregor/internal/config/systemtopic"
	"gregor/log/logdir"
	"gregor/wire"
)

// DeleteRecords, versions 0 to 2, advances the log start offsets of partitions (KIP-107).
//
//   - Offset -1 means the high watermark. A higher offset is out of range; one below the log start changes nothing.
//   - The log start stays before skipped offsets until a record after them is deleted. No record lies between it and
//     the requested offset, so the low watermark of a success is at least that offset, as clients expect. If the disk
//     fails to show whether offsets were skipped there, the partition gets KAFKA_STORAGE_ERROR, which is retriable.
//   - With one replica, acknowledged records count as below the high watermark: the request waits for their sync.
//   - Topics without delete in cleanup.policy get POLICY_VIOLATION, and internal topics INVALID_TOPIC_EXCEPTION.
//   - Mirror topics get POLICY_VIOLATION too, because they follow the log start of their source.
//   - The response is sent when the new start offsets are durable, which takes one write for the whole request. The
//     segments below them are deleted shortly afterwards.
//   - With several replicas, it also waits until each that is alive or could be elected has stored the new start. After
//     the request's timeout it is REQUEST_TIMED_OUT, and the followers still delete the records when they get to it.
//   - While a replica is outside the ISR, it waits until the metadata has the new start too.

// toHighWatermark asks for all records that can be read.
const toHighWatermark = -1

// storePatience is how long a request waits for tiered storage to show skipped offsets.
const storePatience = 5 * time.Second

func (h *Handler) handleDeleteRecords(ctx context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.DeleteRecordsRequest)
	resp := kmsg.NewPtrDeleteRecordsResponse()
	var deletions []recordDeletion
	var waits []syncbarrier.Wait
	lookups, cancel := context.WithTimeout(ctx, storePatience)
	defer cancel()
	for i := range r.Topics {
		in := &r.Topics[i]
		if len(in.Partitions) == 0 {
			continue
		}
		out := kmsg.NewDeleteRecordsResponseTopic()
		out.Topic = in.Topic
		// Deletions point into this slice, so appending must not move it.
		out.Partitions = make([]kmsg.DeleteRecordsResponseTopicPartition, 0, len(in.Partitions))
		last := make(map[int32]int, len(in.Partitions)) // if a partition is repeated, its last entry counts
		for j := range in.Partitions {
			last[in.Partitions[j].Partition] = j
		}
		denied := req.Check(api.Delete, api.Topic(in.Topic))
		for j, p := range in.Partitions {
			if last[p.Partition] != j {
				continue
			}
			out.Partitions = append(out.Partitions, kmsg.NewDeleteRecordsResponseTopicPartition())
			one := &out.Partitions[len(out.Partitions)-1]
			one.Partition, one.LowWatermark = p.Partition, -1
			if denied != nil {
				one.ErrorCode = kafkaerr.Code(denied)
				continue
			}
			part, below, err := h.checkDeletion(in.Topic, p.Partition, p.Offset)
			if err != nil {
				one.ErrorCode = kafkaerr.Code(err)
				continue
			}
			start, err := newLogStart(lookups, part, below)
			if err != nil {
				h.logger.Warn("records cannot be deleted, because the log cannot be read; check the disk",
					"topic", in.Topic, "partition", p.Partition, "error", err)
				one.ErrorCode = kerr.KafkaStorageError.Code
				continue
			}
			d := recordDeletion{partition: part, below: below, start: start, result: one}
			deletions = append(deletions, d)
			waits = append(waits, syncbarrier.Wait{Partition: part, End: below, Done: d.setError})
		}
		resp.Topics = append(resp.Topics, out)
	}
	barrier := syncbarrier.New(ctx, req, waits, syncbarrier.Timeout(r.TimeoutMillis))
	return api.Await(&pendingDeletion{
		handler: h, req: req, resp: resp, deletions: deletions, barrier: barrier, over: ctx.Done(),
		deadline: barrier.Deadline(),
	})
}

// recordDeletion is one partition of a DeleteRecords request.
type recordDeletion struct {
	partition *replica.Partition
	below     int64 // the requested offset
	start     int64 // the new log start
	result    *kmsg.DeleteRecordsResponseTopicPartition
}

func (d recordDeletion) setError(err error) {
	d.result.ErrorCode, d.result.LowWatermark = kafkaerr.Code(err), -1
}

// deleteRecords moves the log starts of the partitions that have no error, and makes them durable.
func (h *Handler) deleteRecords(req api.Request, deletions []recordDeletion, resp *kmsg.DeleteRecordsResponse) {
	var moved []logdir.TopicPartition
	topics := map[*replica.Topic]bool{}
	for _, d := range deletions {
		if err := d.partition.CheckLeader(); err != nil && d.result.ErrorCode == 0 {
			d.setError(err) // leadership moved while another partition was waited for
		}
		if d.result.ErrorCode != 0 {
			continue
		}
		h.BeforeDelete(d.partition)
		before := d.partition.Log.StartOffset()
		d.partition.Log.NoteTrim(d.start) // first, so that no follower gets the new start without it
		if err := d.partition.Log.MoveStart(d.start); err != nil {
			d.setError(err)
			continue
		}
		d.result.LowWatermark = max(d.partition.Log.StartOffset(), d.below)
		moved = append(moved, d.partition.ID())
		topics[d.partition.Topic] = true
		if d.start > before {
			d.partition.Log.WakeAll() // fetch sessions, and the waiting fetches of followers, pass the new start on
			h.logger.Info("records deleted", "topic", d.partition.Topic.Name, "partition", d.partition.Index,
				"from_offset", before, "log_start_offset", d.start, req.Sender())
		}
	}
	if len(moved) == 0 {
		return
	}
	if err := h.dirs.CheckpointStartsOf(moved...); err != nil {
		h.logger.Error("log start offsets cannot be written: records that were deleted may come back after a crash",
			"error", err)
		failDeletes(resp)
	}
	for t := range topics {
		h.startsMoved(t)
	}
}

// newLogStart returns where the log of p starts without its records below an offset.
func newLogStart(ctx context.Context, p *replica.Partition, below int64) (int64, error) {
	if p.Topic.Config().Restoring {
		return below, nil // a copy takes the start of its original
	}
	return wholelog.Waiting(ctx, p).StartFor(below)
}

// checkDeletion checks one partition of a request and returns the offset below which its records go. That is fixed
// when the request arrives, so that records written while it waits are kept.
func (h *Handler) checkDeletion(name string, number int32, offset int64) (*replica.Partition, int64, error) {
	t := h.catalog.ByName(name)
	if err := systemtopic.Protected(h.Settings(), name).CheckTrim(); t != nil && err != nil {
		return nil, 0, err
	}
	p, err := replica.Leader(t, number, -1)
	if err != nil {
		return nil, 0, err
	}
	if err := t.CheckNotMirror(kerr.PolicyViolation); err != nil {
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

// failDeletes turns every success in resp into a storage error.
func failDeletes(resp *kmsg.DeleteRecordsResponse) {
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			if p := &resp.Topics[i].Partitions[j]; p.ErrorCode == 0 {
				p.LowWatermark, p.ErrorCode = -1, kerr.KafkaStorageError.Code
			}
		}
	}
}
