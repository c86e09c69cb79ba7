package txncoord

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/log/batch"
)

// shard is one partition of __transaction_state with its transactional ids.
type shard struct {
	*coordinator.Shard[*txn.Txn, txn.Instant, txn.Effects]
	c       *Coordinator
	clients clientTable
	// committing counts the commit markers in flight by producer id. The barrier guards it.
	committing map[int64]int
	// retired is filled by Load, and may be read once the shard is ready.
	retired   outcomes
	histories histories
}

type slot = coordinator.Slot[*txn.Txn, txn.Instant, txn.Effects]

// receiver is implemented by every txn.Waiter of this package. receive is called once and must not block.
type receiver interface {
	receive(txn.Reply)
}

func (c *Coordinator) newShard(l *coordinator.Log) *shard {
	p := &shard{c: c, committing: map[int64]int{}, retired: outcomes{}}
	p.histories.byID = map[string]*history{}
	p.Shard = coordinator.NewShard(l, c.newTxn, p.apply)
	return p
}

func (c *Coordinator) newTxn(id string) *txn.Txn { return txn.New(id, &c.limits) }

// apply delivers the replies of an event and starts its writes. The slot is locked.
func (p *shard) apply(s *slot, e txn.Effects) {
	p.histories.observe(s.Machine())
	e = p.beginCommits(s, e)
	var unconfirmed []txn.Reply
	for _, r := range e.Replies {
		if p.needsConfirmation(r.Err) {
			unconfirmed = append(unconfirmed, r)
			continue
		}
		if request, ok := r.To.(fromClient); ok && r.Err == nil {
			p.clients.set(s.Key, request.sender())
		}
		r.To.(receiver).receive(r)
	}
	if !s.Machine().Exists() {
		p.clients.forget(s.Key)
	}
	for _, w := range e.Writes {
		appended, _, err := coordinator.Append(p.Log, batch.Options{}, w.Records)
		if err != nil && !coordinator.HasMoved(err) && p.c.warnings.Allow() {
			p.c.config.Logger.Warn("transaction could not be stored",
				"transactional.id", s.Key, "partition", p.Partition.Index, "error", err)
		}
		p.Track(s, w.Seq, appended, err)
	}
	for i := range e.Markers {
		p.writeMarkers(s, &e.Markers[i])
	}
	// These come last, because writes are appended in the order in which the machine has asked for them.
	for _, r := range unconfirmed {
		p.apply(s, s.Machine().Confirm(p.Now(), &heldRefusal{r}))
	}
}

// mayBeReplaced reports whether another broker could be the coordinator of a transactional id without this one knowing.
func (c *Coordinator) mayBeReplaced(id string) bool {
	p, err := c.Find(id)
	return err != nil || p.Partition.Leadership().Replicated()
}

// needsConfirmation reports whether err ends a producer, and may be wrong. A coordinator that has been replaced without
// knowing it lacks the epochs and transactions that the producer has got from its successor.
func (p *shard) needsConfirmation(err *kerr.Error) bool {
	return (err == kerr.ProducerFenced || err == kerr.InvalidTxnState) && p.Partition.Leadership().Replicated()
}

// heldRefusal is a reply that waits for txn.Txn.Confirm. If that fails, the client gets its error, and tries again.
type heldRefusal struct{ reply txn.Reply }

func (h *heldRefusal) receive(confirmed txn.Reply) {
	if confirmed.Err != nil {
		h.reply.Err = confirmed.Err
	}
	h.reply.To.(receiver).receive(h.reply)
}

// missingIDError returns the error for a producer whose transactional id is not in the shard.
func (p *shard) missingIDError() *kerr.Error {
	if p.Resigned() {
		return kerr.NotCoordinator
	}
	return kerr.InvalidProducerIDMapping
}

// Load implements coordinator.Loadable. An unreadable record fails the load: without its decision, the transaction
// would stay open in its partitions or end the wrong way.
func (p *shard) Load(_ context.Context, stop func() bool) (int, error) {
	all := make(map[string]*txn.Txn)
	var next int64
	_, err := p.Replay(stop, func(_ *batch.Header, rec *batch.Record) error {
		if rec.Offset != next {
			p.histories.noteGap()
		}
		next = rec.Offset + 1
		id, ok, err := txn.ParseKey(rec.Key)
		if err != nil || !ok {
			return err
		}
		if all[id] == nil {
			all[id] = p.c.newTxn(id)
		}
		if err := all[id].Replay(rec.Value); err != nil {
			return err
		}
		p.histories.observe(all[id])
		return p.retired.note(all[id], rec.Value)
	})
	if err != nil || stop() {
		return 0, err
	}
	p.histories.loaded(p.Partition.Topic.Config().FlushMessages <= 1)
	for id, t := range all {
		if t.Exists() {
			p.Restore(id, t).Event((*txn.Txn).Loaded)
		}
	}
	return len(all), nil
}
