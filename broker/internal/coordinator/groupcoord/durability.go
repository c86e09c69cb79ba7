package groupcoord

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
)

// A modern group changes its memory before its records are durable, and each record builds on the earlier ones. The
// machine keeps memory and log together for it:
//
//   - Replies are held until the group's newest change is committed, so no client learns of anything that a crash
//     could take back.
//   - After a change that could not be appended, nothing else of the group is appended.
//   - When the failure is reported, all changes in flight are taken back, their requests fail, and the group is built
//     again from the records that are left, as after a restart.

// change is a write of a modern group's records, or of a conversion to or from such a group, that is in flight.
type change struct {
	seq      uint64
	held     group.Effects  // to be carried out once it is committed
	previous []group.Record // what it has replaced in machine.records
	classic  *group.Group   // the machine's classic group before it, or nil
}

// update takes the effects of an event of the modern group, and returns those that can be carried out now.
func (m *machine) update(e group.Effects) group.Effects {
	if len(e.Writes) > 0 {
		return m.write(e, nil)
	}
	if len(m.changes) == 0 {
		return e
	}
	m.changes[len(m.changes)-1].held.Add(e)
	return group.Effects{}
}

// become is like update, for the first event of a modern group g that is to replace the classic group. If the event has
// written nothing, g is dropped. Otherwise first is written before its records.
func (m *machine) become(g modernGroup, first []group.Record, e group.Effects) group.Effects {
	if len(e.Writes) == 0 {
		return e
	}
	classic := m.classic
	replies, tombstones := classic.Retire()
	m.setModern(g)
	e.Writes = slices.Insert(e.Writes, 0, group.Write{Records: append(tombstones, first...)})
	out := m.write(e, classic)
	out.Replies = replies
	return out
}

// write starts a change with all records of e as one batch, and holds the other effects.
func (m *machine) write(e group.Effects, replaced *group.Group) group.Effects {
	records := e.Writes[0].Records
	for _, w := range e.Writes[1:] {
		records = append(records, w.Records...)
	}
	e.Writes = nil
	if slices.ContainsFunc(records, isEpochRecord) {
		m.epochTime = m.shard.Now().Wall
	}
	c := &change{held: e, previous: m.records.apply(records), classic: replaced}
	m.changes = append(m.changes, c)
	w := m.Write(records, func(at group.Instant, err *kerr.Error) group.Effects { return m.settle(at, c, err) })
	c.seq = w.Seq
	return group.Effects{Writes: []group.Write{w}}
}

// appendFailed notes that a write is not in the log. Stored reports that later, after the earlier writes.
func (m *machine) appendFailed(seq uint64) {
	m.failedSeq = seq
	m.blocked = m.blocked || slices.ContainsFunc(m.changes, func(c *change) bool { return c.seq == seq })
}

// settle handles the outcome of a change.
func (m *machine) settle(at group.Instant, c *change, err *kerr.Error) group.Effects {
	switch {
	case len(m.changes) == 0 || m.changes[0] != c:
		return group.Effects{} // it was taken back together with an earlier one
	case err != nil:
		return m.rollBack(at, group.StoreError(err))
	}
	m.changes[0] = nil
	m.changes = m.changes[1:]
	return c.held
}

// rollBack takes back all changes in flight, the oldest of which has failed.
func (m *machine) rollBack(at group.Instant, err *kerr.Error) (e group.Effects) {
	for _, c := range slices.Backward(m.changes) {
		m.records.restore(c.previous)
	}
	m.History().Incident(at, grouphistory.Event{Kind: grouphistory.WriteFailed})
	classic := m.changes[0].classic
	e.Replies = m.abandonChanges(err)
	if m.classic != nil {
		replies, _ := m.classic.Retire()
		e.Replies = append(e.Replies, replies...)
	}
	if classic != nil {
		m.setClassic(classic)
		m.indexShareTopics()
		e.Add(classic.Reinstate(at))
	} else {
		e.Add(m.rebuild(at))
		e.Add(m.findDeletedTopics(removalPause))
	}
	return e
}

// abandonChanges forgets the changes in flight, and returns err for each request that they hold.
func (m *machine) abandonChanges(err *kerr.Error) (replies []group.Reply) {
	for _, c := range m.changes {
		for _, r := range c.held.Replies {
			replies = append(replies, group.Reply{To: r.To, Err: err})
		}
	}
	m.changes, m.blocked = nil, false
	return replies
}

// rebuild makes the modern group that m.records describe the machine's group.
func (m *machine) rebuild(at group.Instant) group.Effects {
	g := m.newModern(m.records.kind())
	for _, r := range m.records.sorted() {
		if err := g.Replay(parseKey(r.Key), r.Value); err != nil {
			m.shard.skipUnreadable(m.ID(), err)
		}
	}
	m.setModern(g)
	m.indexShareTopics()
	return m.update(g.Loaded(at))
}

// dropHeldReply forgets the reply to w. Otherwise the retries of clients would pile up behind a write that is stuck.
func (m *machine) dropHeldReply(w group.Waiter) {
	for _, c := range m.changes {
		c.held.Replies = slices.DeleteFunc(c.held.Replies, func(r group.Reply) bool { return r.To == w })
	}
}
