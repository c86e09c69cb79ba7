package sharecoord

import (
	"context"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/replication/replica"
	"gregor/log/batch"
)

// shard is one partition of __share_group_state with its share-partitions. Their slots have the text of their keys.
type shard struct {
	*coordinator.Shard[*sharestate.Machine, sharestate.Instant, sharestate.Effects]
	c *Coordinator

	foreign atomic.Bool  // the log has records that were not understood, and that pruning would lose
	size    atomic.Int64 // about how many bytes a load would read
	pruneAt atomic.Int64 // the size that makes pruning worthwhile
	pruning atomic.Bool

	topics coordinator.TopicIndex[[16]byte]
}

type slot = coordinator.Slot[*sharestate.Machine, sharestate.Instant, sharestate.Effects]

// receiver is the sharestate.Waiter of this package. It is called once, under the slot's lock, and must not block.
type receiver func(sharestate.Reply)

func (c *Coordinator) newShard(l *coordinator.Log) *shard {
	p := &shard{c: c}
	p.Shard = coordinator.NewShard(l, c.newMachine, p.apply)
	p.pruneAt.Store(minPruned())
	return p
}

func (c *Coordinator) newMachine(id string) *sharestate.Machine {
	key, _ := sharestate.ParseKey(id) // made by Key.String
	return sharestate.New(key, &c.limits)
}

// submit passes a request to a share-partition, whose key has passed its check and has the text id. It reports false
// if the request was rejected before that.
func (p *shard) submit(id string, r sharestate.Request, to receiver) bool {
	err := p.Err()
	if err == nil && r.Op != sharestate.OpReadSummary {
		err = p.c.CheckMinISR(p)
	}
	if err != nil {
		to(sharestate.Reply{Err: err})
		return false
	}
	p.Event(id, func(m *sharestate.Machine, at sharestate.Instant) sharestate.Effects {
		// The slot is listed by now, so if the topic is deleted after this check, the removal of its state finds it.
		p.topics.Set(m.Key().TopicID, id, true)
		if r.Op != sharestate.OpDelete && !p.Resigned() && !p.c.knows(m.Key()) {
			return sharestate.Effects{Replies: []sharestate.Reply{{To: to, Err: kerr.UnknownTopicOrPartition}}}
		}
		return m.Handle(at, to, r)
	})
	return true
}

// apply delivers the replies of an event and starts its write. The slot is locked.
func (p *shard) apply(s *slot, e sharestate.Effects) {
	for _, r := range e.Replies {
		r.To.(receiver)(r)
	}
	if m := s.Machine(); !m.Exists() {
		p.topics.Set(m.Key().TopicID, s.Key, false)
	}
	if e.Write == nil {
		return
	}
	options := batch.Options{Codec: batch.Codec(p.c.config.Settings.ShareCoordinator.Codec)}
	appended, size, err := coordinator.Append(p.Log, options, []sharestate.Record{e.Write.Record})
	p.Track(s, e.Write.Seq, appended, err)
	switch {
	case err == nil:
		p.grow(int64(size))
	case !coordinator.HasMoved(err) && p.c.warnings.Allow():
		p.c.config.Logger.Warn("share state could not be stored",
			"key", s.Key, "partition", p.Partition.Index, "error", err)
	}
}

// Load implements coordinator.Loadable.
func (p *shard) Load(_ context.Context, stop func() bool) (int, error) {
	machines, records := make(map[sharestate.Key]*sharestate.Machine), 0
	size, err := p.Replay(stop, func(_ *batch.Header, r *batch.Record) error {
		records++
		e, err := sharestate.Decode(sharestate.Record{Key: r.Key, Value: r.Value})
		if err != nil {
			if !p.foreign.Swap(true) {
				p.c.config.Logger.Warn("records of "+replica.ShareStateTopic+" are left out, and it will not be pruned",
					"partition", p.Partition.Index, "offset", r.Offset, "error", err)
			}
			return nil
		}
		if machines[e.Key] == nil {
			machines[e.Key] = sharestate.New(e.Key, &p.c.limits)
		}
		machines[e.Key].Replay(e)
		return nil
	})
	if err != nil || stop() {
		return 0, err
	}
	p.size.Store(size)
	for key, m := range machines {
		if m.Exists() {
			p.topics.Set(key.TopicID, p.Restore(key.String(), m).Key, true)
		}
	}
	p.removeDeletedTopics()
	return records, nil
}
