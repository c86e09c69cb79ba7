package groupcoord

import (
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/core/loglimit"
	"gregor/log"
	"gregor/log/batch"
)

// shard is one partition of __consumer_offsets with its groups.
type shard struct {
	*coordinator.Shard[*machine, group.Instant, group.Effects]
	c *Coordinator

	loadedAt group.Instant // set before the shard serves requests

	foreign    atomic.Bool  // the log has records that compact cannot rewrite
	grown      atomic.Int64 // bytes appended since the last compaction began
	compactAt  atomic.Int64 // the value of grown that makes the next one worthwhile
	compacting atomic.Bool

	failureLog loglimit.Limiter // clients retry at once while the disk is full

	topics  coordinator.TopicIndex[string]
	deleted deletedTopics

	openMu sync.Mutex
	open   openTxns
}

type slot = coordinator.Slot[*machine, group.Instant, group.Effects]

// receiver is implemented by every group.Waiter of this package. receive is called once and must not block.
type receiver interface {
	receive(group.Reply)
}

func (c *Coordinator) newShard(l *coordinator.Log) *shard {
	p := &shard{c: c, open: make(openTxns)}
	p.Shard = coordinator.NewShard(l, p.newMachine, p.apply)
	p.loadedAt = p.Now() // for an empty partition, which is not loaded
	return p
}

// Unload implements coordinator.Loadable.
func (p *shard) Unload() {
	p.Shard.Unload()
	// The lock also waits for a marker that is being appended, so that the next load finds it.
	p.openMu.Lock()
	defer p.openMu.Unlock()
	clear(p.open)
}

// apply delivers the replies of an event and starts its writes. The slot is locked.
func (p *shard) apply(s *slot, e group.Effects) {
	p.c.logChanges(s.Key, &e)
	if len(e.Writes) > 0 || len(e.Removals) > 0 {
		s.Machine().indexShareTopics()
	}
	for _, r := range e.Replies {
		r.To.(receiver).receive(r)
	}
	for _, w := range e.Writes {
		appended, err := p.appendUnlessBlocked(s.Machine(), w)
		if err != nil {
			s.Machine().appendFailed(w.Seq)
		}
		p.Track(s, w.Seq, appended, err)
	}
}

func (p *shard) appendUnlessBlocked(m *machine, w group.Write) (log.Appended, error) {
	if m.blocked {
		return log.Appended{}, kerr.CoordinatorNotAvailable
	}
	appended, err := p.appendWrite(m, w)
	if err != nil && !coordinator.HasMoved(err) && p.failureLog.Allow() {
		p.c.config.Logger.Warn("group could not be stored",
			"group", m.ID(), "partition", p.Partition.Index, "error", err)
	}
	return appended, err
}

// appendWrite appends a write of a group, as part of a transaction if it has a producer.
func (p *shard) appendWrite(m *machine, w group.Write) (a log.Appended, err error) {
	if w.Producer == nil {
		return p.appendRecords(w.Records, m.epochTime)
	}
	p.foreign.Store(true)
	sender := &batch.Producer{ID: w.Producer.ID, Epoch: w.Producer.Epoch} // sequence 0, as in Kafka
	options := batch.Options{Codec: p.codec(), Producer: sender, Transactional: true}
	if a, _, err = p.appendBatch(options, w.Records, m.epochTime); err != nil {
		return a, err
	}
	p.openMu.Lock()
	defer p.openMu.Unlock()
	p.open.add(sender.ID, m.ID())
	return a, nil
}

// appendRecords appends one batch outside any transaction.
func (p *shard) appendRecords(records []group.Record, epochTime int64) (log.Appended, error) {
	a, size, err := p.appendBatch(batch.Options{Codec: p.codec()}, records, epochTime)
	if err == nil && p.grown.Add(int64(size)) > p.compactAt.Load() {
		p.requestCompaction()
	}
	return a, err
}

// appendBatch gives the record of a group's epoch the timestamp epochTime, and the others the current time.
func (p *shard) appendBatch(
	options batch.Options, records []group.Record, epochTime int64,
) (log.Appended, int, error) {
	return p.AppendBatch(options, func(w *batch.Builder, now int64) {
		for i := range records {
			switch r := &records[i]; {
			case epochTime > 0 && isEpochRecord(*r):
				w.Append(epochTime, r.Key, r.Value)
			case r.TopicID == [16]byte{}:
				w.Append(now, r.Key, r.Value)
			default:
				w.Append(now, r.Key, r.Value, batch.RecordHeader{Key: topicIDHeader, Value: r.TopicID[:]})
			}
		}
	})
}

func (p *shard) codec() batch.Codec { return batch.Codec(p.c.config.Settings.OffsetsTopicCodec) }
