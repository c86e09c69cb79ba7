package memberset

import (
	"container/heap"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/core/kafkaerr"
)

// MaxMembers is the most members of a group, even if its maximum size is configured higher.
const MaxMembers = 20_000

// MaxKeyBytes limits the group id and the member id, summed over the members. One event can write three records for
// each, as when all time out together, and its write must fit in a segment of __consumer_offsets.
const MaxKeyBytes = 8 << 20

// Member is a pointer to a struct that embeds a Session.
type Member interface {
	comparable
	Identity() grouphistory.Member
	Times() *Session
}

// Set is the members of one group.
type Set[M Member] struct {
	// ByID has all members. A replay fills it directly, and calls Add for each member at its end.
	ByID map[string]M
	// Static has the static members by instance id.
	Static map[string]M

	kind, group string
	keyBytes    int
	timers      timers[M]
}

// New returns the empty set of a group. kind is the group's type, for error messages.
func New[M Member](kind, group string) *Set[M] {
	return &Set[M]{ByID: make(map[string]M), Static: make(map[string]M), kind: kind, group: group}
}

// Len returns the number of members.
func (set *Set[M]) Len() int { return len(set.ByID) }

// Add makes m a member.
func (set *Set[M]) Add(m M) {
	id := m.Identity().ID
	set.ByID[id] = m
	set.keyBytes += set.keySize(id)
	heap.Push(&set.timers, m)
}

// Remove takes m out.
func (set *Set[M]) Remove(m M) {
	id := m.Identity().ID
	delete(set.ByID, id)
	set.keyBytes -= set.keySize(id)
	heap.Remove(&set.timers, m.Times().index)
}

// IndexInstance adds m's instance id to Static if n is 1, and removes it if n is -1.
func (set *Set[M]) IndexInstance(m M, n int) {
	if instance := m.Identity().InstanceID; instance != "" && n > 0 {
		set.Static[instance] = m
	} else if set.Static[instance] == m {
		delete(set.Static, instance)
	}
}

// Sorted returns the members in the order of their ids.
func (set *Set[M]) Sorted() []M {
	ids := slices.AppendSeq(make([]string, 0, set.Len()), maps.Keys(set.ByID))
	slices.Sort(ids)
	members := make([]M, len(ids))
	for i, id := range ids {
		members[i] = set.ByID[id]
	}
	return members
}

func (set *Set[M]) keySize(id string) int { return len(set.group) + len(id) }

// KeyBytesWith returns what would count towards MaxKeyBytes with one more member.
func (set *Set[M]) KeyBytesWith(id string) int { return set.keyBytes + set.keySize(id) }

// CheckRoom rejects a member that the group does not know yet if the group is full.
func (set *Set[M]) CheckRoom(id, instance string, maxSize int) error {
	if _, known := set.ByID[id]; known {
		return nil
	}
	added := set.keySize(id)
	if replaced, ok := set.Static[instance]; ok {
		added -= set.keySize(replaced.Identity().ID)
	} else if set.Len() >= maxSize {
		return kafkaerr.New(kerr.GroupMaxSizeReached,
			"The %s group has reached its maximum capacity of %d members.", set.kind, maxSize)
	}
	if added > 0 && set.keyBytes+added > MaxKeyBytes {
		return kafkaerr.New(kerr.GroupMaxSizeReached, "The %s group is full at %d members, because the group id and "+
			"the member id of all members may have %d bytes together. Use shorter ids.",
			set.kind, set.Len(), MaxKeyBytes)
	}
	return nil
}

// Find returns the member that a request names. The instance id decides, if there is one.
func (set *Set[M]) Find(id, instance string) (M, error) {
	var none M
	if instance == "" {
		if m, ok := set.ByID[id]; ok {
			return m, nil
		}
		return none, kafkaerr.New(kerr.UnknownMemberID, "Member %s is not a member of group %s.", id, set.group)
	}
	m, ok := set.Static[instance]
	switch {
	case !ok:
		return none, kafkaerr.New(kerr.UnknownMemberID, "Instance id %s is unknown.", instance)
	case m.Identity().ID != id:
		return none, kafkaerr.New(kerr.FencedInstanceID,
			"Static member %s with instance id %s was fenced by member %s.", id, instance, m.Identity().ID)
	}
	return m, nil
}

// FindForJoin returns the member that a join continues or replaces, or nil. replaceable reports whether another may
// take a static member's instance id.
func (set *Set[M]) FindForJoin(id, instance string, replaceable func(M) bool) (M, error) {
	var none M
	switch holder, known := set.Static[instance], set.ByID[id]; {
	case holder == none, holder == known: // Kafka rejects the holder itself, which retries if a response is lost
		return known, nil
	case !replaceable(holder):
		return none, kafkaerr.New(kerr.UnreleasedInstanceID, "Static member %s with instance id %s cannot join the "+
			"group because the instance id is owned by %s member.", id, instance, holder.Identity().ID)
	case known != none:
		return none, kafkaerr.New(kerr.InvalidRequest, "MemberId %s belongs to another member than the one with "+
			"instance id %s. Join with a new member id.", id, instance)
	default:
		return holder, nil
	}
}
