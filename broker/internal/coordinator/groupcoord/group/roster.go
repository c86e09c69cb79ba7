package group

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
)

// Roster is a generation of consumers. It carries a live group from the classic protocol to the consumer protocol
// (KIP-848), and back.
type Roster struct {
	Generation int32
	Protocol   string // the assignor that the members agreed on; empty before their first generation
	Members    []Member
}

// Member is a member of a Roster. Its slices must not be changed.
type Member struct {
	ID         string
	InstanceID string // empty for a dynamic member
	ClientID   string
	Host       string

	SessionTimeout   time.Duration
	RebalanceTimeout time.Duration
	Protocols        []kmsg.JoinGroupRequestProtocol
	Assignment       []byte // empty if the member has none
}

// Roster returns the members of the group with their assignments.
func (g *Group) Roster() Roster {
	r := Roster{Generation: g.generation, Protocol: g.protocol, Members: make([]Member, len(g.order))}
	for i, m := range g.order {
		r.Members[i] = Member{
			ID: m.id, InstanceID: m.instance, ClientID: m.clientID, Host: m.host,
			SessionTimeout: m.session, RebalanceTimeout: m.rebalance, Assignment: m.assignment,
		}
		for _, p := range m.protocols {
			out := kmsg.JoinGroupRequestProtocol{Name: p.name, Metadata: p.metadata}
			r.Members[i].Protocols = append(r.Members[i].Protocols, out)
		}
	}
	return r
}

// Retire ends the classic group so that another Membership can have its Store. Waiting members are told to join again.
// The caller writes the tombstones together with the first records of the successor, and calls Reinstate if that fails.
func (g *Group) Retire() (replies []Reply, tombstones []Record) {
	var s step
	g.rejectWaiting(&s, kerr.RebalanceInProgress)
	tombstones, kept := g.tombstone(), g.metaKept
	g.reset()
	g.metaKept = kept
	return s.Replies, tombstones
}

// Reinstate makes g the membership of its Store, as its last durable record describes it. A group without a record is
// empty, and exists only if the Store has offsets.
func (g *Group) Reinstate(at Instant) Effects {
	g.membership = classic{g}
	_ = g.replayGroup(g.metaKept) // a value that this package has written or read before
	e := g.Loaded(at)
	g.endIfSettled(at)
	return e
}

// NewClassic replaces the membership with an empty classic group, which exists only if the Store has offsets.
func (g *Store) NewClassic(at Instant) *Group {
	classic := newGroup(g)
	classic.Loaded(at)
	return classic
}

// Adopt gives a group from NewClassic the members of r. The caller writes the returned record together with the
// tombstones of the predecessor, and drops the group if that fails. Without members, the group becomes empty now.
func (g *Group) Adopt(at Instant, r Roster, rebalance bool) Record {
	s := step{Instant: at}
	g.generation, g.protocolType = r.Generation, consumerType
	if len(r.Members) == 0 {
		g.enter(&s, Empty)
		g.meta = g.value(nil)
		g.metaKept = g.meta
		return g.Record()
	}
	g.leader = r.Members[0].ID
	for _, m := range r.Members {
		g.restoreMember(&member{
			id: m.ID, instance: m.InstanceID, clientID: m.ClientID, host: m.Host,
			session: m.SessionTimeout, rebalance: m.RebalanceTimeout,
			protocols: protocolsOf(m.Protocols), assignment: append([]byte{}, m.Assignment...),
		})
	}
	g.protocol = cmp.Or(r.Protocol, g.vote())
	g.enter(&s, Stable)
	// The record cannot say that a rebalance is due. With a generation that no member has, they all join again if the
	// group is loaded from it; otherwise the partitions of members that have left would stay unassigned.
	if rebalance {
		g.generation++
	}
	g.meta, g.generation = g.value(g.assignments()), r.Generation
	g.metaKept = g.meta
	g.learnTopics()
	for _, m := range g.order {
		g.touch(&s, m)
	}
	if downgraded := (grouphistory.Event{Kind: grouphistory.Downgraded}); rebalance {
		g.cause(&s, downgraded)
		g.prepareRebalance(&s)
	} else {
		g.history.Incident(at, downgraded)
		g.endIfSettled(at)
	}
	return Record{Key: groupKey(g.id), Value: g.meta}
}
