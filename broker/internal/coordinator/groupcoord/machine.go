package groupcoord

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/internal/invariants"
)

// machine is what a slot holds for one group id: the offsets, and the members of one kind of group. An id that is not
// in use has a classic group that does not exist.
type machine struct {
	*group.Store
	shard *shard

	// Exactly one of these is set.
	classic *group.Group
	modern  modernGroup

	principals principals

	records       liveRecords // of the modern group, including those in flight
	changes       []*change   // writes of such records that are in flight, oldest first
	topicsVersion uint64      // of the topics at the modern group's last event
	shareTopics   []string    // that a share group has in shard.topics
	findingTopics bool        // findDeletedTopics has started a search that has yet to read the topics
	checkedTopics uint64      // the version of the topics when the offsets' topic ids were last checked, plus one

	epochTime    int64            // when the modern group's epoch was last written, in Unix milliseconds
	subscribedAt map[string]int64 // when each topic was last seen with a subscriber; see noteSubscriptions
	forgetAt     int64            // when the dormant offsets expire to make room; 0 if they stay

	failedSeq uint64 // the newest write that could not be appended, until that is reported; otherwise 0
	blocked   bool   // one of changes could not be appended, so no later write may be
}

func (p *shard) newMachine(id string) *machine {
	classic := group.New(id, &p.c.limits)
	m := &machine{Store: classic.Store, shard: p, classic: classic}
	m.SetTopicCounter(m)
	return m
}

// setClassic makes g, which is the membership of the Store already, the machine's group.
func (m *machine) setClassic(g *group.Group) { m.classic, m.modern = g, nil }

func (m *machine) setModern(g modernGroup) {
	m.classic, m.modern = nil, g
	m.SetMembership(modernMembership{g, m})
}

// Exists implements coordinator.Machine.
func (m *machine) Exists() bool { return m.modern != nil || m.classic.Exists() }

// Next implements coordinator.Machine.
func (m *machine) Next() time.Duration {
	if m.modern == nil {
		return m.classic.Next()
	}
	return m.modern.Next()
}

// Tick implements coordinator.Machine.
func (m *machine) Tick(at group.Instant) group.Effects {
	if m.modern == nil {
		return m.classic.Tick(at)
	}
	m.refreshTopics()
	if m.consumer() != nil {
		return m.updateConsumer(at, m.modern.Tick(at))
	}
	return m.update(m.modern.Tick(at))
}

// Stored implements coordinator.Machine.
func (m *machine) Stored(at group.Instant, seq uint64, err *kerr.Error) group.Effects {
	if invariants.Enabled {
		m.checkWriteOrder(seq)
	}
	if seq >= m.failedSeq {
		m.failedSeq = 0
	}
	return m.Store.Stored(at, seq, err)
}

// Unload implements coordinator.Machine.
func (m *machine) Unload(at group.Instant) group.Effects {
	e := group.Effects{Replies: m.abandonChanges(kerr.NotCoordinator)}
	if m.modern != nil {
		m.setClassic(m.NewClassic(at))
	}
	e.Add(m.classic.Unload(at))
	return e
}

// cancel forgets a request that nobody waits for any more.
func (m *machine) cancel(at group.Instant, w group.Waiter) group.Effects {
	m.dropHeldReply(w)
	if m.modern != nil {
		return group.Effects{}
	}
	return m.classic.Cancel(at, w)
}

// prepare readies the machine for a request that may assign partitions, or returns the error for that request.
func (m *machine) prepare() *kerr.Error {
	if err := m.Err(); err != nil {
		return err
	}
	// A broker can become a leader before it is told of all topics. Members would lose the partitions of the others.
	if len(m.shard.Partition.Topic.Announced()) == 0 {
		return kerr.CoordinatorLoadInProgress
	}
	m.refreshTopics()
	return nil
}

// refreshTopics tells the modern group if topics have changed. It must precede every event that reads topics.
func (m *machine) refreshTopics() {
	if v := m.shard.c.topics.version(); v != m.topicsVersion && m.modern != nil {
		m.topicsVersion = v
		m.modern.TopicsChanged()
	}
}

// delete is a DeleteGroups.
func (m *machine) delete(at group.Instant, w group.Waiter) group.Effects {
	if m.share() != nil {
		return m.deleteShareGroup(at, w)
	}
	return m.Delete(at, w)
}

// snapshot yields the records that give the group as its newest appended records do.
func (m *machine) snapshot(yield func(group.Record) bool) {
	if m.modern == nil {
		m.classic.Snapshot(yield)
		return
	}
	if m.Err() != nil {
		return // its tombstones are in flight
	}
	for _, r := range m.records.sorted() {
		if !yield(r) {
			return
		}
	}
	m.Snapshot(yield)
}

// summary returns what all kinds of group can tell.
func (m *machine) summary() Summary {
	if g := m.modern; g != nil {
		name := string(g.kind())
		return Summary{ID: m.ID(), Type: name, ProtocolType: name, State: g.state(), Members: g.MemberCount()}
	}
	g := m.classic
	return Summary{
		ID: m.ID(), Type: string(classicKind), ProtocolType: g.ProtocolType(), State: g.State().String(),
		Members: g.MemberCount(),
	}
}

// failure returns the effects of a request that is rejected.
func failure(w group.Waiter, err *kerr.Error) group.Effects {
	return group.Effects{Replies: []group.Reply{{To: w, Err: err}}}
}
