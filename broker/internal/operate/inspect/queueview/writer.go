package queueview

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/adminrelay"
	"gregor/internal/admin"
	"gregor/internal/admin/queues"
	"gregor/internal/limits/backoff"
	"gregor/internal/protocol/placement"
	"gregor/log/batch"
)

const (
	// transactionTimeout is for how long a transaction holds the workers up if this broker dies in the middle of it.
	transactionTimeout = 30 * time.Second
	// maxFraming is the most that the lengths and deltas of a record take, and maxHeaderFraming those of a header.
	maxFraming, maxHeaderFraming = 36, 10
)

// writer is a transactional producer that sends its requests through the relay. Their versions are the last in which
// the producer adds partitions to a transaction itself, and keeps its epoch from one transaction to the next.
type writer struct {
	caller        relay.Caller
	id            string
	maxBatchBytes int
	producerID    int64
	epoch         int16
	sequences     map[placement.ID]int32
}

func (r records) NewWriter(ctx context.Context, id string, maxBatchBytes int) (queues.Writer, error) {
	w := &writer{caller: r.caller, id: id, maxBatchBytes: maxBatchBytes, sequences: map[placement.ID]int32{}}
	req := kmsg.NewPtrInitProducerIDRequest()
	req.Version, req.TransactionalID, req.TransactionTimeoutMillis = 4, &id, int32(transactionTimeout.Milliseconds())
	return w, sendToCoordinator(ctx, w, req, func(resp *kmsg.InitProducerIDResponse) error {
		w.producerID, w.epoch = resp.ProducerID, resp.ProducerEpoch
		return kerr.ErrorForCode(resp.ErrorCode)
	})
}

func (*writer) Close() {}

func (w *writer) Write(ctx context.Context, all []*queues.Record) error {
	byPartition := map[placement.ID][]*queues.Record{}
	for _, r := range all {
		id := placement.ID{Topic: r.Topic, Partition: r.Partition}
		byPartition[id] = append(byPartition[id], r)
	}
	if err := w.addPartitions(ctx, slices.Collect(maps.Keys(byPartition))); err != nil {
		return err
	}
	if err := w.produceAll(ctx, byPartition); err != nil {
		_ = w.end(ctx, false) // otherwise the timeout or the next replay aborts it
		return err
	}
	return w.end(ctx, true)
}

func (w *writer) addPartitions(ctx context.Context, partitions []placement.ID) error {
	byTopic := map[string][]int32{}
	for _, id := range partitions {
		byTopic[id.Topic] = append(byTopic[id.Topic], id.Partition)
	}
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch = 3, w.id, w.producerID, w.epoch
	for topic, numbers := range byTopic {
		req.Topics = append(req.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: topic, Partitions: numbers})
	}
	return sendToCoordinator(ctx, w, req, func(resp *kmsg.AddPartitionsToTxnResponse) error {
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil && !errors.Is(err, kerr.OperationNotAttempted) {
					return fmt.Errorf("adding %s-%d to the transaction: %w", t.Topic, p.Partition, err)
				}
			}
		}
		return nil
	})
}

func (w *writer) end(ctx context.Context, commit bool) error {
	req := kmsg.NewPtrEndTxnRequest()
	req.Version, req.TransactionalID, req.ProducerID, req.ProducerEpoch = 3, w.id, w.producerID, w.epoch
	req.Commit = commit
	return sendToCoordinator(ctx, w, req, func(resp *kmsg.EndTxnResponse) error { return kerr.ErrorForCode(resp.ErrorCode) })
}

// produceAll writes to several partitions at once, since each of them waits for its disks.
func (w *writer) produceAll(ctx context.Context, byPartition map[placement.ID][]*queues.Record) error {
	const concurrentPartitions = 32
	selection := admin.Selection{}
	for id := range byPartition {
		selection[id.Topic] = nil
	}
	partitions, err := admin.Select(ctx, adminrelay.Cluster(w.caller), selection)
	if err != nil {
		return err
	}
	var calls []func() error
	for _, p := range partitions {
		if pending, sequence := byPartition[p.ID], w.sequences[p.ID]; len(pending) > 0 {
			w.sequences[p.ID] += int32(len(pending))
			calls = append(calls, func() error { return w.produce(ctx, p, sequence, pending) })
		}
	}
	if len(calls) < len(byPartition) {
		return fmt.Errorf("a partition was deleted during the replay: %w", kerr.UnknownTopicOrPartition)
	}
	for some := range slices.Chunk(calls, concurrentPartitions) {
		if err := relay.Together(some...); err != nil {
			return err
		}
	}
	return nil
}

// produce never repeats a request. After an error the transaction is aborted, and the next replay writes its jobs.
func (w *writer) produce(ctx context.Context, p admin.Partition, sequence int32, pending []*queues.Record) error {
	for len(pending) > 0 {
		encoded, n := w.nextBatch(sequence, pending)
		req := kmsg.NewPtrProduceRequest()
		req.Version, req.TransactionID, req.Acks, req.TimeoutMillis = 9, &w.id, -1, int32(stepTime.Milliseconds()/2)
		req.Topics = []kmsg.ProduceRequestTopic{{
			Topic: p.Topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p.Partition, Records: encoded}},
		}}
		resp, err := adminrelay.Cluster(w.caller).Request(ctx, admin.Target{Role: admin.Owner, Broker: p.Leader}, req)
		if err == nil {
			err = produceError(resp.(*kmsg.ProduceResponse))
		}
		if err != nil {
			return fmt.Errorf("%v: %w", p.ID, err)
		}
		sequence, pending = sequence+int32(n), pending[n:]
	}
	return nil
}

func produceError(resp *kmsg.ProduceResponse) error {
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return errors.New("the response lacks the partition")
	}
	result := resp.Topics[0].Partitions[0]
	return relay.ErrorOf(result.ErrorCode, result.ErrorMessage)
}

// nextBatch encodes the first n records. A record that is too large goes alone, for the leader to refuse.
func (w *writer) nextBatch(sequence int32, pending []*queues.Record) (encoded []byte, n int) {
	var builder batch.Builder
	producer := &batch.Producer{ID: w.producerID, Epoch: w.epoch, Sequence: sequence}
	builder.Reset(batch.Options{LeaderEpoch: -1, Producer: producer, Transactional: true})
	now := time.Now().UnixMilli()
	for _, r := range pending {
		size := maxFraming + len(r.Key) + len(r.Value)
		for _, h := range r.Headers {
			size += maxHeaderFraming + len(h.Key) + len(h.Value)
		}
		if builder.Len() > 0 && batch.HeaderSize+builder.Size()+size > w.maxBatchBytes {
			break
		}
		builder.Append(now, r.Key, r.Value, r.Headers...)
	}
	n = builder.Len()
	encoded, _ = builder.Finish(nil) // cannot fail: it has records, in order, and no codec
	return encoded, n
}

// sendToCoordinator repeats a request while the coordinator is moving, or is still ending the last transaction.
func sendToCoordinator[R kmsg.Response](ctx context.Context, w *writer, req kmsg.Request, errorOf func(R) error) error {
	attempt := func() error {
		broker, err := relay.Coordinator(ctx, w.caller, coordinator.TransactionKey, w.id)
		if err != nil {
			return err
		}
		resp, err := relay.Send[R](ctx, w.caller, broker, req)
		if err != nil {
			return err
		}
		return errorOf(resp)
	}
	var pause backoff.Backoff
	for {
		err := attempt()
		_, silent := errors.AsType[relay.Unreachable](err)
		if silent || !kerr.IsRetriable(err) && !errors.Is(err, kerr.ConcurrentTransactions) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(pause.Next(5*time.Millisecond, 200*time.Millisecond)):
		}
	}
}
