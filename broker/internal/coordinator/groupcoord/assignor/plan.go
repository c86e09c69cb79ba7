package assignor

import (
	"slices"
)

// Member is what an assignor knows of a member.
type Member struct {
	ID         string
	InstanceID string // empty unless the member is static
	// Topics are the existing topics that the member subscribes to, in any order and each once.
	Topics []*Topic
	// Previous is the member's last target assignment.
	Previous Assignment
}

// Func is an assignor. It returns the target of each member, at the member's index; a target that did not change is
// the member's Previous. The order of the members breaks ties, so callers keep it stable, for example sorted by id.
type Func func(members []Member) []Assignment

// The names of the assignors, as members request them and as they are described.
const (
	UniformName = "uniform"
	RangeName   = "range"
	SimpleName  = "simple"
)

// ForConsumers returns the consumer group assignor of that name, or nil.
func ForConsumers(name string) Func {
	switch name {
	case UniformName:
		return Uniform
	case RangeName:
		return Range
	}
	return nil
}

// plan is an assignment in progress. It numbers all subscribed partitions in the order of an Assignment.
type plan struct {
	members []Member
	topics  []*planTopic // sorted by id
	byID    map[[16]byte]*planTopic
	held    [][]int // the partition numbers of each member
}

// planTopic is a subscribed topic. Its partitions have the numbers from first up to end.
type planTopic struct {
	id          [16]byte
	first, end  int
	subscribers []int // indexes of members, ascending; topics may share them
}

func (t *planTopic) size() int { return t.end - t.first }

func newPlan(members []Member) *plan {
	p := &plan{members: members, byID: make(map[[16]byte]*planTopic), held: make([][]int, len(members))}
	if topics, subscribers, ok := commonSubscription(members); ok {
		for _, topic := range topics {
			p.add(topic).subscribers = subscribers
		}
	} else {
		for m := range members {
			for _, topic := range members[m].Topics {
				t := p.add(topic)
				t.subscribers = append(t.subscribers, m)
			}
		}
	}
	slices.SortFunc(p.topics, func(a, b *planTopic) int { return compareIDs(a.id, b.id) })
	next := 0
	for _, t := range p.topics {
		t.first, t.end = next, next+t.size()
		next = t.end
	}
	return p
}

// add returns the plan's entry for a topic, which it creates if necessary.
func (p *plan) add(topic *Topic) *planTopic {
	t := p.byID[topic.ID]
	if t == nil {
		t = &planTopic{id: topic.ID, end: int(topic.Partitions)}
		p.byID[t.id] = t
		p.topics = append(p.topics, t)
	}
	return t
}

// commonSubscription reports whether all members that subscribe to anything list the same topics. In that usual case,
// the cost of an assignment follows the sum of members and topics, not their product.
func commonSubscription(members []Member) (topics []*Topic, subscribers []int, ok bool) {
	for m := range members {
		switch own := members[m].Topics; {
		case len(own) == 0:
		case topics == nil || equal(own, topics):
			topics, subscribers = own, append(subscribers, m)
		default:
			return nil, nil, false
		}
	}
	return topics, subscribers, true
}

// shared reports whether a and b are the same memory.
func shared[T any](a, b []T) bool { return len(a) == len(b) && len(a) > 0 && &a[0] == &b[0] }

// equal is slices.Equal, in constant time for shared slices.
func equal[T comparable](a, b []T) bool { return shared(a, b) || slices.Equal(a, b) }

// size returns the number of subscribed partitions.
func (p *plan) size() int {
	if len(p.topics) == 0 {
		return 0
	}
	return p.topics[len(p.topics)-1].end
}

// homogeneous reports whether all members that subscribe to anything subscribe to the same topics.
func (p *plan) homogeneous() bool {
	return !slices.ContainsFunc(p.topics, func(t *planTopic) bool {
		return !equal(t.subscribers, p.topics[0].subscribers)
	})
}

// appendPrevious appends the numbers of the partitions that member m had and that still exist, for adjacent topics.
func (p *plan) appendPrevious(numbers []int, m int, topics ...*planTopic) []int {
	for _, had := range p.members[m].Previous.between(topics[0].id, topics[len(topics)-1].id) {
		t := p.byID[had.Topic]
		for _, index := range had.Partitions {
			if t != nil && index >= 0 && int(index) < t.size() {
				numbers = append(numbers, t.first+int(index))
			}
		}
	}
	return numbers
}

// result turns the partition numbers into assignments.
func (p *plan) result() []Assignment {
	topicOf := make([]*planTopic, p.size())
	for _, t := range p.topics {
		for n := t.first; n < t.end; n++ {
			topicOf[n] = t
		}
	}
	targets := make([]Assignment, len(p.members))
	for m, numbers := range p.held {
		slices.Sort(numbers)
		for _, n := range numbers {
			targets[m] = targets[m].push(Partition{topicOf[n].id, int32(n - topicOf[n].first)})
		}
		if targets[m].Equal(p.members[m].Previous) {
			targets[m] = p.members[m].Previous
		}
	}
	return targets
}
