package produce

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
	"gregor/log"
	"gregor/wire"
)

// pendingCommit is a response that waits until each of its batches is committed: synced here and on the followers in
// the ISR. It watches one log at a time, because the later ones are nearly always done by then.
type pendingCommit struct {
	handler  *Handler
	req      *wire.Request
	resp     kmsg.ProduceResponse
	waits    []commitWait
	wake     func() // req.Wake, which a log may call when req is no longer valid
	stopping <-chan struct{}
	deadline time.Time
	watching bool

	// single is the memory of the slices above if the request has one partition, as most small ones do.
	single struct {
		topic  [1]kmsg.ProduceResponseTopic
		result [1]result
		wait   [1]commitWait
	}
}

// newPendingCommit returns a response with an empty entry for each topic and partition of r. The number of allocations
// does not depend on how many there are.
func newPendingCommit(r *kmsg.ProduceRequest) *pendingCommit {
	p := new(pendingCommit)
	p.resp.Default()
	partitions := 0
	for i := range r.Topics {
		partitions += len(r.Topics[i].Partitions)
	}
	results := p.single.result[:]
	p.resp.Topics, p.waits = p.single.topic[:], p.single.wait[:0]
	if len(r.Topics) != 1 {
		p.resp.Topics = make([]kmsg.ProduceResponseTopic, len(r.Topics))
	}
	if partitions > 1 {
		results = make([]result, partitions)
		if r.Acks == -1 {
			p.waits = make([]commitWait, 0, partitions)
		}
	}
	for i := range r.Topics {
		n := len(r.Topics[i].Partitions)
		p.resp.Topics[i].Partitions, results = results[:n:n], results[n:]
	}
	return p
}

type commitWait struct {
	partition *replica.Partition
	appended  log.Appended
	res       *result
}

// Wake implements log.Waiter.
func (p *pendingCommit) Wake() { p.wake() }

// Deadline implements wire.Pending.
func (p *pendingCommit) Deadline() time.Time { return p.deadline }

// Poll implements wire.Pending.
func (p *pendingCommit) Poll(now time.Time) (wire.Reply, bool) {
	for len(p.waits) > 0 {
		w := &p.waits[0]
		committed, err := w.partition.Committed(w.appended)
		if !committed && err == nil {
			committed, err = p.watch(w, now)
		}
		if err != nil {
			setError(w.res, err)
		} else if !committed {
			return wire.Reply{}, false
		}
		p.unwatch()
		p.waits = p.waits[1:]
	}
	return p.handler.respond(p.req, &p.resp), true
}

// watch watches the log of w, and then reports whether w is committed or why it is not worth waiting any longer.
func (p *pendingCommit) watch(w *commitWait, now time.Time) (committed bool, err error) {
	committed, err = w.partition.WatchCommit(p, w.appended)
	p.watching = !committed && err == nil
	switch {
	case !p.watching:
		return committed, err
	case !now.Before(p.deadline):
		return false, timeoutError(w)
	case p.stops() && w.partition.Leadership().Replicated():
		// A local sync still ends, but followers can no longer report theirs.
		return false, fmt.Errorf("the leader of %s is stopping: %w", w.partition.ID(), kerr.NotLeaderForPartition)
	}
	return false, nil
}

func timeoutError(w *commitWait) error {
	last := w.appended.LastOffset
	if l := w.partition.Leadership(); l.Replicated() {
		return fmt.Errorf("%s is written up to offset %d, but not all in-sync replicas %v have synced it in time: %w",
			w.partition.ID(), last, l.ISR, kerr.RequestTimedOut)
	}
	return fmt.Errorf("not durable in time, although written up to offset %d: %w", last, kerr.RequestTimedOut)
}

func (p *pendingCommit) stops() bool {
	select {
	case <-p.stopping:
		return true
	default:
		return false
	}
}

// Cancel implements wire.Pending.
func (p *pendingCommit) Cancel() { p.unwatch() }

func (p *pendingCommit) unwatch() {
	if p.watching {
		p.waits[0].partition.Log.Unwatch(p)
		p.watching = false
	}
}
