//go:build !race

package isr_test

import (
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/isr"
)

// record is unique by its id.
type record struct{ epoch, id int32 }

// modelLog is a log whose unsynced records a crash may take.
type modelLog struct {
	records      []record
	synced, high int64
	// led is the epoch under which the log's broker was last elected, and where it begins. It may have no record.
	led struct {
		epoch int32
		start int64
	}
}

func (l *modelLog) EndOffset() int64 { return int64(len(l.records)) }

func (l *modelLog) lastEpoch() int32 {
	last := int32(-1)
	if n := len(l.records); n > 0 {
		last = l.records[n-1].epoch
	}
	return max(last, l.led.epoch)
}

func (l *modelLog) EpochEnd(epoch int32) (floor int32, end int64, ok bool) {
	if epoch < 0 || epoch > l.lastEpoch() {
		return -1, -1, false
	}
	floor = -1
	for end < l.EndOffset() && l.records[end].epoch <= epoch {
		floor = l.records[end].epoch
		end++
	}
	if l.led.epoch <= epoch {
		floor = max(floor, l.led.epoch)
	}
	if floor < 0 {
		floor = epoch
	}
	return floor, end, true
}

func (l *modelLog) truncate(end int64) {
	l.records = l.records[:end:end]
	l.synced, l.high = min(l.synced, end), min(l.high, end)
	if l.led.start >= end {
		l.led.epoch = -1
	}
}

// leaderState returns what a leader is told of a stored state.
func leaderState(p controller.Partition) isr.State {
	return isr.State{LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.Version, Replicas: p.Replicas, ISR: p.ISR}
}

// disk is what a broker keeps over a restart, and what a backup copies.
type disk struct {
	log   modelLog
	run   int  // the number of the last run that used it
	ended bool // that run stopped cleanly
}

// node is a broker with one replica.
type node struct {
	disk
	id          int32
	up, wiped   bool
	brokerEpoch int64
	backups     []disk
	restored    bool // from a backup, and it may be elected before it has caught up
	// The metadata has these.
	registered bool
	lastRun    int

	known   controller.Partition // as the controller has told it
	leader  *isr.Leader
	limit   int64
	sent    *isr.Proposal // the last one that was sent, and how often
	copies  int
	claimed int64 // the highest claim for records that it has not truncated since
}

// alive wraps a message for n, which is lost if n has crashed since.
func (n *node) alive(deliver func()) func() {
	epoch := n.brokerEpoch
	return func() {
		if n.up && n.brokerEpoch == epoch {
			deliver()
		}
	}
}

// tell is LeaderAndIsr.
func (w *world) tell(n *node, s controller.Partition) {
	if s.LeaderEpoch <= n.known.LeaderEpoch {
		return
	}
	n.known = s
	switch {
	case s.Leader != n.id:
		n.leader = nil
		if w.broken == truncateToHighWatermark {
			n.log.truncate(n.log.high)
			n.claimed = min(n.claimed, n.log.high)
		}
		return
	case n.leader == nil:
		n.leader = isr.NewLeader(n.id, leaderState(s), n.log.EndOffset(), w.now)
	default:
		n.leader.Update(leaderState(s), w.now)
	}
	n.log.led.epoch, n.log.led.start = s.LeaderEpoch, n.log.EndOffset()
	w.evaluate(n)
}

// evaluate is what a leader does after every event.
func (w *world) evaluate(n *node) {
	if n.leader == nil {
		return
	}
	c := isr.Conditions{Now: w.now, End: n.log.EndOffset(), MinISR: w.minISR, MaxLag: maxLag, Health: w.health}
	if w.broken == commitBelowMinISR {
		c.MinISR = 1
	}
	n.limit = n.leader.Limit(c)
	durable := n.log.synced
	if w.broken == leaderCountsUnsynced {
		durable = n.log.EndOffset()
	}
	n.log.high = max(n.log.high, min(n.limit, durable))
	w.commit(n)
	c.HighWatermark = n.log.high
	if n.leader.Propose(c) {
		w.alterPartition(n)
	}
}

func (w *world) produce(n *node) {
	if n.leader == nil {
		return
	}
	w.checkWriter(n)
	w.records++
	n.log.records = append(n.log.records, record{n.known.LeaderEpoch, w.records})
	w.evaluate(n)
}

// fetch sends a follower's next request. As on a real follower, it waits for the sync of the last response.
func (w *world) fetch(n *node) {
	if n.known.Leader < 0 || n.known.Leader == n.id || n.log.synced < n.log.EndOffset() && w.broken != claimUnsynced {
		return
	}
	leader, lastEpoch := w.nodes[n.known.Leader], n.log.lastEpoch()
	f := isr.Fetch{Replica: n.id, BrokerEpoch: n.brokerEpoch, LeaderEpoch: n.known.LeaderEpoch, Offset: n.log.EndOffset()}
	n.claimed = max(n.claimed, f.Offset)
	respond := func(apply func()) func() {
		return func() {
			if n.up && n.brokerEpoch == f.BrokerEpoch && n.known.LeaderEpoch == f.LeaderEpoch &&
				n.log.EndOffset() == f.Offset && n.log.lastEpoch() == lastEpoch {
				apply()
			}
		}
	}
	w.send(func() {
		if leader.up && leader.leader != nil && leader.known.LeaderEpoch == f.LeaderEpoch {
			if apply := w.serve(leader, n, f, lastEpoch); apply != nil {
				w.send(respond(apply))
			}
		}
	})
}

// serve handles a fetch on the leader, and returns what the follower does with the response.
func (w *world) serve(leader, n *node, f isr.Fetch, lastEpoch int32) func() {
	epoch, end, ok := leader.log.EpochEnd(lastEpoch)
	diverges := lastEpoch >= 0 && (!ok || epoch < lastEpoch || end < f.Offset)
	if !diverges || w.broken == claimWhileDiverging {
		if leader.leader.Fetched(f, leader.log.EndOffset(), w.now) != nil && !diverges {
			return nil
		}
		w.evaluate(leader)
	}
	if diverges {
		return func() {
			if ok {
				w.truncate(n, isr.Truncation(&n.log, epoch, end), end)
			}
		}
	}
	records := leader.log.records[f.Offset:]
	records, high := slices.Clone(records[:min(len(records), 1+w.rand.IntN(8))]), leader.log.high
	return func() {
		n.log.records = append(n.log.records, records...)
		n.log.high = max(n.log.high, min(high, n.log.synced))
	}
}

// truncate cuts a follower's log. The leader's epochs, up to the follower's newest, end at leaderEnd.
func (w *world) truncate(n *node, offset, leaderEnd int64) {
	if offset < n.log.high {
		w.fail("broker %d is told to truncate to %d, and knows that %d records are committed", n.id, offset, n.log.high)
	}
	if offset < min(n.log.EndOffset(), leaderEnd) && w.broken != trustCopyOfTruncatedLog {
		n.beginRun()
	}
	n.log.truncate(offset)
	n.claimed = min(n.claimed, offset)
}

// alterPartition sends a leader's pending proposal, for the first time or again.
func (w *world) alterPartition(n *node) {
	if n.leader == nil || n.leader.Pending() == nil {
		return
	}
	leader, p := n.leader, n.leader.Pending()
	if n.sent != p {
		n.sent, n.copies = p, 0
	}
	n.copies++
	if w.broken == forgetProposal {
		leader.Rejected(p, w.now)
	}
	reply := func(f func()) {
		w.send(func() {
			if n.up && n.leader == leader {
				f()
				w.evaluate(n)
			}
		})
	}
	w.send(func() {
		current := w.state.Version == p.PartitionEpoch
		if current && !w.eligible(p) {
			reply(func() { w.rejected(n, p) })
			return
		}
		if current {
			w.store(w.conditions().ChangeISR(w.state, p.ISR))
		}
		reply(func() { w.readState(n) })
	})
}

func (w *world) eligible(p *isr.Proposal) bool {
	for id, epoch := range p.Joining {
		if w.suspected[id] || w.nodes[id].brokerEpoch != epoch && w.broken != ignoreBrokerEpoch {
			return false
		}
	}
	return true
}

// rejected withdraws a proposal, unless another copy of it may be on its way. That is invalidated by a new version.
func (w *world) rejected(n *node, p *isr.Proposal) {
	if n.sent == p && n.copies == 1 || w.broken == trustAnyRejection {
		n.leader.Rejected(p, w.now)
		return
	}
	if w.state.Version == p.PartitionEpoch {
		w.store(w.state)
	}
	w.readState(n)
}

func (w *world) readState(n *node) {
	if w.state.LeaderEpoch == n.known.LeaderEpoch {
		n.leader.Update(leaderState(w.state), w.now)
	}
}
