package queue

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/rejection"
	"gregor/internal/admin/queues"
)

// A transaction that a killed replay leaves open holds the workers up until it times out.
const minTransactionTimeout, maxTransactionTimeout = 30 * time.Second, 15 * time.Minute

// writer implements queues.Writer.
type writer struct {
	explain    func(error) error
	client     *kgo.Client
	abort      context.CancelFunc // ends the requests of client
	rejections rejection.Log
}

func (r records) NewWriter(ctx context.Context, id string, batchBytes int) (queues.Writer, error) {
	w := &writer{explain: r.Connection.Explain}
	lifetime, abort := context.WithCancel(context.WithoutCancel(ctx))
	client, err := r.Connection.Client(ctx,
		w.rejections.Dialer(r.Connection.Dialer()),
		kgo.WithContext(lifetime),
		kgo.TransactionalID(id),
		kgo.TransactionTimeout(min(max(2*r.Connection.Timeout, minTransactionTimeout), maxTransactionTimeout)),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(int32(batchBytes)),
		kgo.MetadataMinAge(retryInterval),
	)
	if err != nil {
		abort()
		return nil, err
	}
	w.client, w.abort = client, abort
	if _, _, err := client.ProducerID(ctx); err != nil {
		w.Close()
		return nil, err
	}
	return w, nil
}

func (w *writer) Write(ctx context.Context, records []*queues.Record) error {
	return w.explain(w.write(ctx, toClient(records)))
}

func (w *writer) write(ctx context.Context, records []*kgo.Record) error {
	defer context.AfterFunc(ctx, w.abort)() // the client would not give up on records that are in flight
	err := w.client.BeginTransaction()
	if err == nil {
		if err = w.client.ProduceSync(ctx, records...).FirstErr(); err == nil {
			err = w.client.EndTransaction(ctx, kgo.TryCommit)
		} else {
			_ = w.client.EndTransaction(ctx, kgo.TryAbort) // otherwise the timeout or the next replay aborts it
		}
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.ProducerFenced), errors.Is(err, kerr.InvalidProducerEpoch):
		return errors.New("another replay from the dead-letter topic has taken over, or the transaction has timed out; " +
			"it is safe to replay again")
	case errors.Is(err, kerr.MessageTooLarge):
		return fmt.Errorf("%w; raise max.message.bytes of the jobs' topic", err)
	case ctx.Err() != nil && w.rejections.Latest() != "":
		return fmt.Errorf("the broker keeps rejecting the jobs: %s", w.rejections.Latest())
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return admin.BrokerError(err, w.rejections.Reason(err))
}

func (w *writer) Close() {
	w.abort()
	w.client.Close()
}
