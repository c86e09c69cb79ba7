package queue

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/rejection"
)

// A transaction that a killed replay leaves open holds the workers up until it times out.
const minTransactionTimeout, maxTransactionTimeout = 30 * time.Second, 15 * time.Minute

// writer writes records in transactions.
type writer struct {
	client     *kgo.Client
	abort      context.CancelFunc // ends the requests of client
	rejections rejection.Log
}

// newWriter fences every earlier replay from the dead-letter topic, and waits until its last transaction has ended.
// The progress that is read afterwards is therefore final.
func (r *replay) newWriter(ctx context.Context) (*writer, error) {
	batchBytes := 1000012 // the smallest default of max.message.bytes, for a user who may not read the setting
	settings, _ := r.describe(ctx, r.topic)
	if n, err := strconv.Atoi(settings["max.message.bytes"].Value); err == nil {
		batchBytes = min(max(n, 512), 64<<20)
	}
	w, id := new(writer), "gregor-replay-"+r.letters.Topic
	lifetime, abort := context.WithCancel(context.WithoutCancel(ctx))
	client, err := r.Connection.Client(ctx, append(w.rejections.ClientOptions(r.Client),
		kgo.WithContext(lifetime),
		kgo.TransactionalID(id),
		kgo.TransactionTimeout(min(max(2*r.Connection.Timeout, minTransactionTimeout), maxTransactionTimeout)),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(int32(batchBytes)),
		kgo.MetadataMinAge(retryInterval),
	)...)
	if err != nil {
		abort()
		return nil, err
	}
	w.client, w.abort = client, abort
	if _, _, err := client.ProducerID(ctx); err != nil {
		w.close()
		return nil, fmt.Errorf("starting transactions with the ID %q: %w", id, err)
	}
	return w, nil
}

// write stores all of the records or none. After an error, the writer can only be closed.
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
		return errors.New("another replay from the dead-letter topic has taken over, or the transaction has timed out")
	case errors.Is(err, kerr.MessageTooLarge):
		return fmt.Errorf("%w; raise max.message.bytes of the jobs' topic", err)
	case ctx.Err() != nil && w.rejections.Latest() != "":
		return fmt.Errorf("the broker keeps rejecting the jobs: %s", w.rejections.Latest())
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return admin.BrokerError(err, w.rejections.Reason(err))
}

func (w *writer) close() {
	w.abort()
	w.client.Close()
}
