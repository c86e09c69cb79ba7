package group

import (
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/internal/invariants"
)

// never is a time that does not come.
const never = time.Duration(math.MaxInt64)

// newMemberTimeout is how long a member that never had an answer may wait for one: nobody knows if it is still there.
const newMemberTimeout = 5 * time.Minute

// Group is one group. It is for one goroutine at a time.
type Group struct {
	*Store

	state    State
	previous State         // before state
	since    int64         // when state began, in milliseconds since 1970; -1: an old record did not say
	entered  time.Duration // when a state of a rebalance began, on the clock of the timers

	generation   int32
	assigning    int32  // the generation whose assignment is being stored, or 0
	reason       string // of the rebalance in progress
	protocolType string // "" in a simple group, which only commits
	protocol     string // chosen by the members; "" without members
	leader       string // member id; "" without members

	assigner *member // the leader of a new generation, until it has sent the assignment

	members map[string]*member
	order   []*member // in the order in which they came
	static  map[string]*member
	pending map[string]time.Duration // ids that were given out and not used yet, and when they are forgotten
	joining int                      // members whose JoinGroup waits

	// topics are what the members subscribe to; nil when that is not known.
	topics map[string]struct{}

	// newcomers says that a member came while the initial delay ran, so that it is extended.
	newcomers bool
	join      joinTimer
	syncBy    time.Duration // when members that did not sync are removed; never when none is awaited

	// due is not later than any timer.
	due time.Duration

	// meta is the value of the newest group record that was appended; nil when there is none.
	meta     []byte
	metaKept []byte // the newest that is durable
}

// joinTimer ends the wait for members.
type joinTimer struct {
	at        time.Duration // never when it does not run
	initial   bool          // it is the initial delay, which newcomers extend
	delay     time.Duration
	remaining time.Duration // that an extension may still take
}

// New makes a group that does not exist yet.
func New(id string, conf *Config) *Group {
	store := &Store{id: id, conf: conf}
	store.clear()
	return newGroup(store)
}

func newGroup(store *Store) *Group {
	g := &Group{Store: store}
	g.reset()
	store.membership = classic{g}
	return g
}

// reset makes g a group that does not exist. It leaves the offsets alone.
func (g *Group) reset() {
	*g = Group{
		Store:   g.Store,
		members: make(map[string]*member),
		static:  make(map[string]*member),
		pending: make(map[string]time.Duration),
		topics:  make(map[string]struct{}),
		join:    joinTimer{at: never},
		syncBy:  never,
		due:     never,
		since:   -1,
	}
}

// State is the group's state.
func (g *Group) State() State { return g.state }

// MemberCount returns the number of members.
func (g *Group) MemberCount() int { return len(g.members) }

// HasMember reports whether a member has this id.
func (g *Group) HasMember(id string) bool { return g.members[id] != nil }

// ProtocolType is "consumer" for consumers, "" for a simple group.
func (g *Group) ProtocolType() string { return g.protocolType }

// Exists is false when the group may be forgotten.
func (g *Group) Exists() bool { return g.state != Dead || g.Writing() }

// Next is when Tick must be called at the latest; math.MaxInt64 is never.
func (g *Group) Next() time.Duration { return g.due }

// wake sees to it that Tick comes at a time.
func (g *Group) wake(at time.Duration) { g.due = min(g.due, at) }

// enter changes the state.
func (g *Group) enter(s *step, to State) {
	if invariants.Enabled {
		g.checkTransition(to)
	}
	g.previous, g.state, g.since, g.entered = g.state, to, s.Wall, s.Timer
	g.assigner = nil
}

// create makes the group exist.
func (g *Group) create(s *step) {
	if g.state == Dead {
		g.enter(s, Empty)
	}
}

// Cancel says that nobody waits for the answer to a JoinGroup or SyncGroup any more, because the connection ended. Other answers come soon
// and need not be cancelled.
func (g *Group) Cancel(at Instant, w Waiter) Effects {
	s := step{Instant: at}
	for _, m := range g.order {
		switch w {
		case m.joinWaiter:
			g.abandonJoin(&s, m)
			return s.Effects
		case m.syncWaiter:
			m.syncWaiter = nil
			g.touch(&s, m)
			return s.Effects
		}
	}
	return s.Effects
}

// abandonJoin ends the wait of a member whose connection ended. A client that does not know its member id will come as another member, so
// this one goes; the others have their session timeout to come back.
func (g *Group) abandonJoin(s *step, m *member) {
	m.joinWaiter = nil
	g.joining--
	if m.fresh && !m.knowsID && m.instance == "" {
		// Not expel, which would record that the others had waited for it.
		g.cause(s, grouphistory.Event{Kind: grouphistory.Disconnected, Member: m.identity()})
		g.remove(s, m.id)
		g.shrunk(s)
		return
	}
	m.fresh = false
	g.touch(s, m)
}

// touch starts the member's session timeout.
func (g *Group) touch(s *step, m *member) {
	m.deadline = s.Timer + m.session
	g.wake(m.deadline)
}

// remove takes a member or a pending id out. Requests of the member that still wait are answered.
func (g *Group) remove(s *step, id string) {
	delete(g.pending, id)
	m := g.members[id]
	if m == nil {
		return
	}
	g.answerJoin(s, m, joinFailed("", kerr.UnknownMemberID))
	m.answerSync(s, syncFailed(kerr.UnknownMemberID))
	delete(g.members, id)
	g.order = slices.DeleteFunc(g.order, func(o *member) bool { return o == m })
	if m.instance != "" && g.static[m.instance] == m {
		delete(g.static, m.instance)
	}
	if g.leader == id {
		g.leader = ""
		if len(g.order) > 0 {
			g.leader = g.order[0].id
		}
	}
}

// drop records why a member goes, and removes it.
func (g *Group) drop(s *step, m *member, why grouphistory.Event) {
	why.Member = m.identity()
	g.endWait(s, m)
	g.cause(s, why)
	g.remove(s, m.id)
}

// expel removes a member that left or was lost, and goes on without it.
func (g *Group) expel(s *step, m *member, why grouphistory.Event) {
	g.drop(s, m, why)
	g.shrunk(s)
}

// shrunk goes on after members or pending ids were removed.
func (g *Group) shrunk(s *step) {
	switch g.state {
	case Stable, CompletingRebalance:
		g.prepareRebalance(s)
	case PreparingRebalance:
		g.joinIfComplete(s)
	}
}

// rebalanceTimeout is the longest of the members'.
func (g *Group) rebalanceTimeout() time.Duration {
	longest := time.Duration(0)
	for _, m := range g.order {
		longest = max(longest, m.rebalance)
	}
	return longest
}
