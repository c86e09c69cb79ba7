package group

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
)

// Store is the part of a group that does not depend on its protocol: the committed offsets, those of open
// transactions, and the sequence of the group's writes. It stays when a group changes its protocol, and asks the
// current Membership for the rules that concern members.
//
// A Group has a Store of its own, so a driver of classic groups alone needs nothing in this file.
type Store struct {
	id         string
	conf       *Config
	membership Membership
	counter    TopicCounter // may be nil

	offsets map[string]map[int32]*entry
	stored  int // offsets that are durable
	txns    map[int64]map[Partition][]txnOffset

	history grouphistory.Log

	inFlight []write
	seq      uint64
	deleting bool // tombstones are on their way
	away     bool // it was unloaded
}

// Membership is what a Store needs to know about the members of its group.
type Membership interface {
	// AdmitCommit returns why a commit is rejected. If it returns nil, the offsets are written.
	AdmitCommit(at Instant, c *Commit, transactional bool) *kerr.Error
	// CommitsUndone reports that failed writes or an aborted transaction have left the Store without anything.
	CommitsUndone()
	// RetentionStart returns when the retention of a topic's offsets began, given the time of their latest commit. It
	// reports false while they must not expire. A start before that commit counts as the commit.
	RetentionStart(topic string, committed int64) (start int64, ok bool)
	// Abandoned reports whether the group expires once it has no offsets.
	Abandoned() bool
	// CheckDelete returns why the group cannot be deleted, or nil.
	CheckDelete() *kerr.Error
	// BeginDelete returns the tombstones of the membership's records.
	BeginDelete() []Record
	// Deleted reports that the group is gone.
	Deleted()
}

// TopicCounter follows which topics a Store has offsets of, including those in flight and those of open transactions.
type TopicCounter interface {
	// CountTopic adds n, which is 1 or -1, to a count that is positive while there are such offsets.
	CountTopic(topic string, n int)
}

// SetTopicCounter must be called before the Store has offsets.
func (g *Store) SetTopicCounter(c TopicCounter) { g.counter = c }

func (g *Store) countTopic(topic string, n int) {
	if g.counter != nil {
		g.counter.CountTopic(topic, n)
	}
}

// write is one that is not known to be durable yet.
type write struct {
	seq  uint64
	done func(s *step, err *kerr.Error)
}

// ID is the group's id.
func (g *Store) ID() string { return g.id }

// SetMembership makes m the membership of the group.
func (g *Store) SetMembership(m Membership) { g.membership = m }

// Err returns the error for requests to a group that is being deleted or was unloaded, and otherwise nil.
func (g *Store) Err() *kerr.Error {
	switch {
	case g.away:
		return kerr.NotCoordinator
	case g.deleting:
		return kerr.CoordinatorNotAvailable
	}
	return nil
}

// Writing reports whether a write is in flight.
func (g *Store) Writing() bool { return len(g.inFlight) > 0 }

func (g *Store) hasOffsets() bool { return len(g.offsets) > 0 || len(g.txns) > 0 }

// clear forgets all offsets.
func (g *Store) clear() {
	for topic := range g.offsets {
		g.countTopic(topic, -1)
	}
	for p := range g.AllUnstable {
		g.countTopic(p.Topic, -1)
	}
	g.offsets, g.stored, g.txns = make(map[string]map[int32]*entry), 0, nil
}

// Write gives records of the membership their place among the group's writes. When the outcome is reported, done is
// called and its effects become those of Stored.
func (g *Store) Write(records []Record, done func(Instant, *kerr.Error) Effects) Write {
	var s step
	g.write(&s, records, func(s *step, err *kerr.Error) { s.Add(done(s.Instant, err)) })
	return s.Writes[0]
}

// write asks for records to be appended; done is called when they are durable or failed.
func (g *Store) write(s *step, records []Record, done func(*step, *kerr.Error)) uint64 {
	g.seq++
	s.Writes = append(s.Writes, Write{Seq: g.seq, Records: records})
	g.inFlight = append(g.inFlight, write{g.seq, done})
	return g.seq
}

// Stored says that a write is durable, or with an error that it is not. Writes are reported in their order.
func (g *Store) Stored(at Instant, seq uint64, err *kerr.Error) Effects {
	s := step{Instant: at}
	g.complete(&s, seq, err)
	return s.Effects
}

// complete ends the writes up to seq.
func (g *Store) complete(s *step, seq uint64, err *kerr.Error) {
	for len(g.inFlight) > 0 && g.inFlight[0].seq <= seq {
		w := g.inFlight[0]
		g.inFlight = g.inFlight[1:]
		if s.seq = w.seq; w.done != nil {
			w.done(s, err)
		}
	}
}

// Unload fails the writes in flight and forgets the offsets, because the group is no longer here.
func (g *Store) Unload(at Instant) Effects {
	s := step{Instant: at}
	g.complete(&s, math.MaxUint64, kerr.NotCoordinator)
	g.clear()
	g.away = true
	return Effects{Replies: s.Replies}
}
