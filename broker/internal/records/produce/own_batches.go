package produce

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/replication/replica"
	"gregor/log"
)

// Append writes a record batch that the broker itself has built, under the same rules as a Produce with acks=all, and
// blocks until it is committed. It modifies records in place. After an error the batch may still be committed.
func (h *Handler) Append(ctx context.Context, p *replica.Partition, records []byte) error {
	if err := h.checkWritable(p, len(records), true, nil); err != nil {
		return err
	}
	appended, err := h.appendBatch(p, records, false, &transaction{err: kerr.InvalidTxnState}, appendMode{})
	if err != nil {
		return err
	}
	h.countTraffic(nil, p.Topic, appended, records)

	woken := make(log.Signal, 1)
	defer p.Log.Unwatch(woken)
	for {
		if committed, err := p.WatchCommit(woken, appended); committed || err != nil {
			return err
		}
		select {
		case <-woken:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
