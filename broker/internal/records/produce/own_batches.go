package produce

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/replication/replica"
	"gregor/log"
)

// Append writes a record batch that the broker itself has built, under the same rules as a Produce with acks=all, and
// blocks until it is committed. It modifies records in place. After an error the batch may still be committed.
func (h *Handler) Append(ctx context.Context, p *replica.Partition, records []byte) error {
	if err := p.CheckOpen(p.Topic.Config().Writable, "gregor.write.enabled"); err != nil {
		return err
	}
	if err := p.CheckLeader(); err != nil {
		return err
	}
	if err := p.CheckMinISR(); err != nil {
		return err
	}
	if stop := h.config.Disks.Admit(p, len(records)); stop != nil {
		return stop.Err()
	}
	appended, err := h.appendBatch(p, records, false, &transaction{err: kerr.InvalidTxnState})
	if err != nil {
		return err
	}
	h.countTraffic(p.Topic, appended, len(records))

	woken := make(log.Signal, 1)
	defer p.Log.Unwatch(woken)
	for {
		// Watching comes first, so that whatever decides the wait is either seen below or wakes it.
		decided := p.Log.Watch(woken, appended.LastOffset+1, log.ToHighWatermark)
		if committed, err := p.Committed(appended); committed || err != nil {
			return err
		}
		if decided {
			return cmp.Or(p.Log.Err(), log.ErrClosed)
		}
		select {
		case <-woken:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
