package txncoord

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/txncoord/txn"
)

// ProducerIDs hands out ids from the latest block. The rest of the block is lost when the process ends, which does not
// matter with 63 bits. The zero value is ready to use.
type ProducerIDs struct {
	mu    sync.Mutex // held while a block is allocated, once in a thousand ids
	first int64
	left  int64
}

// Next returns an unused id, and allocates a block if necessary.
func (p *ProducerIDs) Next(ctx context.Context, allocate func(context.Context) (int64, int64, error)) (int64, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.left == 0 {
		first, count, err := allocate(ctx)
		if err != nil {
			return -1, err
		}
		p.first, p.left = first, count
	}
	id := p.first
	p.first++
	p.left--
	return id, nil
}

// freshProducerID returns a new producer id if the next event of a transactional id may need one, and otherwise -1.
// Producers retry on its error.
func (c *Coordinator) freshProducerID(ctx context.Context, id string) (int64, *kerr.Error) {
	p, err := c.Find(id)
	if err != nil {
		return -1, nil // the event reports the error
	}
	needed := true
	if p.Read(id, func(t *txn.Txn) { needed = t.NeedsID() }); !needed {
		return -1, nil
	}
	fresh, failure := c.producerIDs.Next(ctx, c.config.AllocateProducerIDs)
	if failure == nil {
		return fresh, nil
	}
	if c.warnings.Allow() {
		c.config.Logger.Warn("no producer id could be given", "error", failure)
	}
	return -1, kerr.CoordinatorNotAvailable
}
