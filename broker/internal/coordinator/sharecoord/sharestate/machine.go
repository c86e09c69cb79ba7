package sharestate

import (
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/invariants"
)

// Machine holds the state of one share-partition. It is not safe for concurrent use.
type Machine struct {
	key    Key
	config *Config

	committed value
	inFlight  []pendingWrite // oldest first
	waiting   []pendingReply // oldest first
	seq       uint64         // of the latest write
	unloaded  bool
}

// pendingWrite is a record that has been handed out, and whose outcome is not known yet.
type pendingWrite struct {
	entry  *Entry
	result value // the state if this write and those before it succeed
}

// pendingReply is a reply that is given once write seq is committed.
type pendingReply struct {
	Reply
	op       Op
	seq      uint64
	deadline time.Duration
}

// New returns the machine of a share-partition that has no state yet.
func New(key Key, config *Config) *Machine { return &Machine{key: key, config: config} }

// Key returns the key of the share-partition.
func (m *Machine) Key() Key { return m.key }

// Replay applies a record of the key from the log. It must not be called after other events.
func (m *Machine) Replay(e *Entry) { m.committed = m.committed.after(e) }

// Exists reports false if the machine holds nothing and may be forgotten.
func (m *Machine) Exists() bool { return m.committed.exists || len(m.inFlight) > 0 }

// latest returns the state that includes the writes in flight.
func (m *Machine) latest() value {
	if n := len(m.inFlight); n > 0 {
		return m.inFlight[n-1].result
	}
	return m.committed
}

// Handle carries out a request. It does not keep or modify the request's batches.
func (m *Machine) Handle(at Instant, w Waiter, r Request) Effects {
	switch {
	case m.unloaded:
		return answer(Reply{To: w, Err: kerr.NotCoordinator})
	case r.Op == OpReadSummary:
		return answer(Reply{To: w, State: m.Summary()})
	}
	if err := r.State.Check(); err != nil {
		return answer(Reply{To: w, Err: kerr.InvalidRequest, Reason: err.Error()})
	}
	var effects Effects
	reply := m.fence(r)
	if reply.Err == nil {
		effects.Write, reply = m.write(m.entryFor(at, r))
	}
	reply.To = w
	pending := pendingReply{Reply: reply, op: r.Op, seq: m.seq, deadline: at.Timer + m.config.WriteTimeout}
	switch {
	case w == nil:
	case len(m.inFlight) == 0:
		effects.Replies = []Reply{m.complete(pending)}
	default:
		m.waiting = append(m.waiting, pending)
	}
	return effects
}

func answer(r Reply) Effects {
	if r.To == nil {
		return Effects{}
	}
	return Effects{Replies: []Reply{r}}
}

// Summary returns the committed state without its batches.
func (m *Machine) Summary() State {
	if !m.committed.exists {
		return State{StartOffset: Unset, DeliveryCompleteCount: Unset}
	}
	s := m.committed.State
	s.Batches = nil
	return s
}

// fence returns a reply with an error if the sender of a request is out of date.
func (m *Machine) fence(r Request) Reply {
	current, fromLeader := m.latest(), r.Op == OpRead || r.Op == OpWrite
	switch {
	case fromLeader && !current.exists:
		return Reply{Err: kerr.InvalidRequest, Reason: "the share-partition is not initialized"}
	case fromLeader && r.State.LeaderEpoch < current.LeaderEpoch:
		return Reply{Err: kerr.FencedLeaderEpoch,
			Reason: fmt.Sprintf("leader epoch %d is older than %d", r.State.LeaderEpoch, current.LeaderEpoch)}
	case (r.Op == OpWrite || r.Op == OpInitialize) && r.State.StateEpoch < current.StateEpoch:
		return Reply{Err: kerr.FencedStateEpoch,
			Reason: fmt.Sprintf("state epoch %d is older than %d", r.State.StateEpoch, current.StateEpoch)}
	}
	return Reply{}
}

// entryFor returns the record for a request that is not fenced, or nil if the request changes nothing.
func (m *Machine) entryFor(at Instant, r Request) *Entry {
	v := m.latest()
	switch {
	case r.Op == OpWrite:
		v.advance(r.State)
		return m.update(at, v, normalize(r.State.Batches, v.StartOffset))
	case r.Op == OpRead && r.State.LeaderEpoch > v.LeaderEpoch:
		v.LeaderEpoch = r.State.LeaderEpoch
		return m.update(at, v, nil)
	case r.Op == OpInitialize && (!v.exists || r.State.StateEpoch > v.StateEpoch):
		v.StateEpoch, v.StartOffset, v.Batches, v.created = r.State.StateEpoch, r.State.StartOffset, nil, at.Wall
		v.DeliveryCompleteCount = 0
		if v.StartOffset == Unset {
			v.DeliveryCompleteCount = Unset
		}
		return m.snapshot(at, v)
	case r.Op == OpSnapshot && v.exists:
		return m.snapshot(at, v)
	case r.Op == OpDelete && v.exists:
		return &Entry{Key: m.key, recordType: snapshotType, tombstone: true}
	}
	return nil
}

// update returns the record that adds normalized batches to v, whose other fields are up to date.
func (m *Machine) update(at Instant, v value, batches []Batch) *Entry {
	// An update must not end up on an older state, as it would if the initialization before it failed.
	initializing := !m.committed.exists || m.committed.StateEpoch != v.StateEpoch
	if initializing || v.updates >= m.config.UpdatesPerSnapshot {
		v.Batches, v.created = merge(v.Batches, batches, v.StartOffset), at.Wall
		return m.snapshot(at, v)
	}
	v.Batches = batches
	return &Entry{Key: m.key, recordType: updateType, value: v}
}

func (m *Machine) snapshot(at Instant, v value) *Entry {
	if v.exists {
		v.snapshotEpoch++
	}
	v.written, v.updates = at.Wall, 0
	return &Entry{Key: m.key, recordType: snapshotType, value: v}
}

// write hands out a record, unless it is nil or the state would be too large with it.
func (m *Machine) write(e *Entry) (*Write, Reply) {
	if e == nil {
		return nil, Reply{}
	}
	before := m.latest()
	result := before.after(e)
	if n := len(result.Batches); n > max(MaxBatches, len(before.Batches)) {
		return nil, Reply{Err: kerr.InvalidRequest,
			Reason: fmt.Sprintf("the state would have %d batches, more than the limit of %d", n, MaxBatches)}
	}
	if invariants.Enabled {
		m.checkWrite(&before, &result)
	}
	m.seq++
	m.inFlight = append(m.inFlight, pendingWrite{entry: e, result: result})
	return &Write{Seq: m.seq, Record: e.encode()}, Reply{}
}

// complete returns a reply whose writes are committed.
func (m *Machine) complete(p pendingReply) Reply {
	if p.op == OpRead && p.Err == nil {
		p.State = m.committed.State
	}
	return p.Reply
}

// Stored reports the outcome of the oldest write in flight.
func (m *Machine) Stored(_ Instant, seq uint64, err *kerr.Error) Effects {
	if len(m.inFlight) == 0 {
		return Effects{}
	}
	oldest := m.inFlight[0]
	m.inFlight[0] = pendingWrite{}
	m.inFlight = m.inFlight[1:]
	if err != nil {
		return m.rollBack(err)
	}
	m.committed = oldest.result
	var effects Effects
	for len(m.waiting) > 0 && m.waiting[0].seq <= seq {
		effects.Replies = append(effects.Replies, m.complete(m.takeWaiting()))
	}
	return effects
}

// rollBack continues without a record that did not reach the log. Later records may have, so they are applied again.
// All waiting requests fail, because they were decided on a state that included the record.
func (m *Machine) rollBack(err *kerr.Error) Effects {
	v := m.committed
	for i := range m.inFlight {
		v = v.after(m.inFlight[i].entry)
		m.inFlight[i].result = v
	}
	if err != kerr.NotCoordinator {
		err = kerr.CoordinatorNotAvailable
	}
	return m.failWaiting(math.MaxInt64, err)
}

func (m *Machine) takeWaiting() pendingReply {
	oldest := m.waiting[0]
	m.waiting[0] = pendingReply{}
	m.waiting = m.waiting[1:]
	return oldest
}

// failWaiting answers the requests whose deadline is not after until.
func (m *Machine) failWaiting(until time.Duration, err *kerr.Error) Effects {
	var effects Effects
	for len(m.waiting) > 0 && m.waiting[0].deadline <= until {
		effects.Replies = append(effects.Replies, Reply{To: m.takeWaiting().To, Err: err})
	}
	return effects
}

// Next returns when Tick is due, or math.MaxInt64 for never.
func (m *Machine) Next() time.Duration {
	if len(m.waiting) == 0 {
		return math.MaxInt64
	}
	return m.waiting[0].deadline
}

// Tick gives up on the requests that have waited too long. Their writes stay in flight.
func (m *Machine) Tick(at Instant) Effects {
	return m.failWaiting(at.Timer, kerr.CoordinatorNotAvailable)
}

// Unload rejects all waiting and later requests with NOT_COORDINATOR.
func (m *Machine) Unload(Instant) Effects {
	m.unloaded, m.committed, m.inFlight = true, value{}, nil
	return m.failWaiting(math.MaxInt64, kerr.NotCoordinator)
}
