package sharefetch

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/records/sharefetch/sharepartition"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/wholelog"
	"gregor/log"
	"gregor/log/diskturn"
)

// maxReads is how often one turn reads the log without finding a record to deliver, as in a long aborted transaction.
// The request then queues again, which lets acknowledgements and other partitions in.
const maxReads = 16

// readsAhead is for how many reads verifyAhead provides, since other members read while it runs.
const readsAhead = 4

// acquire locks records for p, within what is left of its request's limits. If there are none, or other requests have
// waited for longer, p is queued, unless this is its last attempt.
func (s *sharePartition) acquire(p *partitionRequest, last bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	hadTurn := s.waiting.remove(&p.waiter)
	if err := s.use(p); err != nil {
		return err
	}
	if !s.ready() || !hadTurn && !last && !s.waiting.empty() {
		s.enqueue(p, false)
		return nil
	}
	defer s.settle()
	// The records of a session are released once, when it ends. Later ones would stay locked.
	if p.request.turn.Closed() {
		return nil
	}
	err := s.acquireNext(p)
	if err == nil && len(p.acquired) == 0 && !last {
		s.enqueue(p, hadTurn)
	}
	return err
}

// enqueue lets p wait for its turn.
//
// A client that fetches ahead cannot acknowledge while its fetch waits. If its own records fill the window, the whole
// group would stand still until the fetch expires. Such a fetch is therefore answered early, but the longer the member
// has been working on its records, the later.
func (s *sharePartition) enqueue(p *partitionRequest, front bool) {
	var holder bool
	if s.machine != nil {
		var lockEnd time.Duration
		if lockEnd, holder = s.machine.LockDeadline(p.request.turn.Member); holder && s.windowFull() {
			held := s.handler.clock() - (lockEnd - s.settings.LockDuration)
			p.request.answerWithin(max(held/4, time.Millisecond))
			holder = false
		}
	}
	s.waiting.add(&p.waiter, front, holder)
}

func (s *sharePartition) windowFull() bool {
	_, ok := s.nextOffset()
	return !ok
}

// touch is use for a caller that does not hold the lock.
func (s *sharePartition) touch(p *partitionRequest) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.use(p)
}

// use is refresh for a fetch.
func (s *sharePartition) use(p *partitionRequest) error {
	if p.partition != s.partition { // the catalog has replaced the replica
		s.unload(kerr.NotLeaderForPartition)
	}
	if err := s.refresh(); err != nil {
		return err
	}
	s.lastUsed, s.abandoned = s.handler.clock(), false
	if p.unverified && s.machine != nil {
		s.verify()
	}
	p.unverified = false
	return nil
}

// acquireNext reads the log at the first available record and offers the batches to the machine.
func (s *sharePartition) acquireNext(p *partitionRequest) error {
	limits, l := p.request.limits, wholelog.ForConsumer(s.partition).InTurn(diskturn.Reader{Work: diskturn.Consumers})
	want := int64(min(limits.records, int(s.settings.MaxRecordLocks)))
	for range maxReads {
		offset, ok := s.nextOffset()
		if !ok || p.request.bytes > 0 && l.Crowded(offset) {
			return nil
		}
		if p.request.bytes > 0 && s.machine.LastDeliveryIsNext() {
			p.request.turn.PassedOver.CompareAndSwap(nil, new(p.Partition))
			return nil
		}
		slice, err := s.reader.read(l, offset, s.readLimit(), want, limits.bytes)
		if err != nil {
			slice.Release()
		}
		if pending, ok := errors.AsType[*replica.NotLoadedError](err); ok {
			s.awaitLoad(offset, pending.Retry)
			return nil
		}
		if errors.Is(err, log.ErrOffsetOutOfRange) { // retention has just moved the log start
			s.followLogStart()
			continue
		}
		// Only the first partition with records may exceed the size limit, as in Fetch (KIP-74).
		if err != nil || len(s.reader.batches) == 0 || p.request.bytes > 0 && slice.FirstBatch > limits.bytes {
			slice.Release()
			return err
		}
		var effects sharepartition.Effects
		p.acquired, effects = s.machine.Acquire(s.handler.clock(), sharepartition.Fetch{
			Member:      p.request.turn.Member,
			MaxRecords:  limits.records,
			BatchSize:   limits.batchSize,
			RecordLimit: limits.exact,
			Accompanied: p.request.bytes > 0,
			Offset:      offset,
			Batches:     s.reader.batches,
		}, nil)
		s.apply(effects)
		if len(p.acquired) > 0 {
			p.records = s.reader.keep(slice, p.acquired)
			p.records.disk = l.Disk()
			s.reader.verifyRepeated(l, p.acquired)
			if p.acquired[0].DeliveryCount >= s.settings.DeliveryLimit {
				s.noteLastDelivery(p.request)
			}
			return nil
		}
		slice.Release()
		want *= 2
	}
	return nil
}

// verifyAhead has the log verify the old records that follow those of p. The next reads then need not do that while
// they hold the share partition. It must be called without that lock.
func (p *partitionRequest) verifyAhead() {
	if len(p.acquired) == 0 || !p.records.slice.BeforeOldRecords() {
		return
	}
	next, _ := p.partition.Log.Fetch(log.FetchRequest{ // the read that reaches damage reports it
		Offset: p.acquired[len(p.acquired)-1].Last + 1, MaxBytes: readsAhead * p.records.size,
		Limit: log.ToHighWatermark, MinOne: true, InTurn: true, Reader: diskturn.Reader{Work: diskturn.Consumers},
	})
	next.Release()
}

// noteLastDelivery keeps further records from the member of r while it holds the one that it has just acquired.
func (s *sharePartition) noteLastDelivery(r *request) {
	member, began := r.turn.Member, s.handler.clock()
	holds := func() (time.Duration, bool) {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.handler.clock() - began, s.machine != nil && s.machine.HoldsLastDelivery(member)
	}
	r.turn.LastDelivery.Store(&holds)
	r.heldBack = true
}

// remoteLoad is a load from tiered storage that the records at an offset wait for.
type remoteLoad struct {
	offset int64
	ended  context.Context
}

func (l remoteLoad) holdsUp(offset int64) bool {
	return l.ended != nil && l.ended.Err() == nil && l.offset == offset
}

// awaitLoad gives the turn to the first waiting request when a load ends, and not before.
func (s *sharePartition) awaitLoad(offset int64, ended context.Context) {
	if ended != s.loading.ended {
		context.AfterFunc(ended, s.waiting.Wake)
	}
	s.loading = remoteLoad{offset, ended}
}

// available returns how many bytes of records p could be given, and has it woken when that may have grown.
func (s *sharePartition) available(p *partitionRequest) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	hadTurn := s.waiting.remove(&p.waiter)
	if err := s.use(p); err != nil {
		return 0, err
	}
	defer s.settle()
	offset, ok := int64(0), false
	if s.ready() {
		offset, ok = s.nextOffset()
	}
	if !ok {
		s.enqueue(p, hadTurn)
		return 0, nil
	}
	// The request stays out of the queue, where it would hold up those that are content with fewer bytes.
	l, limit := wholelog.ForConsumer(s.partition), s.readLimit()
	if p.watching = true; l.Watch(p, l.Readable(limit)+1, limit) {
		p.Wake()
	}
	slice, err := fetchFrom(l, log.FetchRequest{Offset: offset, Limit: limit})
	defer slice.Release()
	if err != nil || slice.Older || l.Err() != nil {
		return math.MaxInt32, nil // waiting is of no use, and acquire deals with errors
	}
	return slice.Size, nil
}

// leave ends the wait of p.
func (s *sharePartition) leave(p *partitionRequest) {
	if p.watching {
		s.partition.Log.Unwatch(p)
	}
	if s.waiting.remove(&p.waiter) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.settle()
	}
}
