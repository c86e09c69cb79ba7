package assignor_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
)

func newTopic(n int, partitions int32) *assignor.Topic {
	return &assignor.Topic{ID: [16]byte{byte(n), byte(n >> 8)}, Name: fmt.Sprint("t", n), Partitions: partitions}
}

// group is a random group that changes between assignments.
type group struct {
	rand        *rand.Rand
	homogeneous bool
	topics      []*assignor.Topic
	members     []assignor.Member
	joined      int
}

func (g *group) change() {
	for range 1 + g.rand.IntN(5) {
		switch g.rand.IntN(6) {
		case 0:
			if len(g.members) > 0 {
				i := g.rand.IntN(len(g.members))
				g.members = slices.Delete(g.members, i, i+1)
			}
		case 1:
			g.topics[g.rand.IntN(len(g.topics))].Partitions += g.rand.Int32N(4)
		default:
			g.joined++
			m := assignor.Member{ID: fmt.Sprintf("m%03d", g.joined)}
			for _, i := range g.rand.Perm(len(g.topics)) {
				if g.homogeneous || g.rand.IntN(2) == 0 {
					m.Topics = append(m.Topics, g.topics[i])
				}
			}
			g.members = append(g.members, m)
		}
	}
}

// holders returns the members that each subscribed partition is assigned to.
func (g *group) holders(t *testing.T, targets []assignor.Assignment) map[assignor.Partition][]int {
	holders := make(map[assignor.Partition][]int)
	for i, m := range g.members {
		assigned := 0
		for _, topic := range m.Topics {
			for index := range topic.Partitions {
				p := assignor.Partition{Topic: topic.ID, Index: index}
				if holders[p] = slices.Clip(holders[p]); targets[i].Has(p) {
					holders[p] = append(holders[p], i)
					assigned++
				}
			}
		}
		if assigned != targets[i].Count() || !assignor.NewAssignment(targets[i]).Equal(targets[i]) {
			t.Fatalf("%s has %v, which is not a set of its subscribed partitions", m.ID, targets[i])
		}
	}
	return holders
}

func (g *group) subscribers(topic [16]byte) (subscribers []int) {
	for i, m := range g.members {
		if slices.ContainsFunc(m.Topics, func(t *assignor.Topic) bool { return t.ID == topic }) {
			subscribers = append(subscribers, i)
		}
	}
	return subscribers
}

// simulate checks every assignment of changing groups, and that assigning again moves nothing.
func simulate(t *testing.T, assign assignor.Func, check func(*group, []assignor.Assignment)) {
	for seed := range uint64(200) {
		g := &group{rand: rand.New(rand.NewPCG(seed, 0)), homogeneous: seed%2 == 0}
		for n := range 1 + g.rand.IntN(4) {
			g.topics = append(g.topics, newTopic(n, 1+g.rand.Int32N(int32(1+seed%20))))
		}
		for range 10 {
			g.change()
			targets := assign(g.members)
			check(g, targets)
			for i := range g.members {
				g.members[i].Previous = targets[i]
			}
			if again := assign(g.members); !slices.EqualFunc(again, targets, assignor.Assignment.Equal) {
				t.Errorf("without a change, %v became %v", targets, again)
			}
			if t.Failed() {
				t.Fatal("seed", seed)
			}
		}
	}
}

func spreadOf(targets []assignor.Assignment) int {
	counts := []int{}
	for _, a := range targets {
		counts = append(counts, a.Count())
	}
	if len(counts) == 0 {
		return 0
	}
	return slices.Max(counts) - slices.Min(counts)
}

func TestUniform(t *testing.T) {
	simulate(t, assignor.Uniform, func(g *group, targets []assignor.Assignment) {
		for p, holders := range g.holders(t, targets) {
			if len(holders) != 1 {
				t.Fatalf("%v is assigned to %v", p, holders)
			}
			for _, other := range g.subscribers(p.Topic) {
				if targets[holders[0]].Count() > targets[other].Count()+1 {
					t.Errorf("member %d should give %v to member %d: %v", holders[0], p, other, targets)
				}
			}
		}
		for i, m := range g.members {
			if g.homogeneous && len(m.Previous.Subtract(targets[i])) > 0 && len(targets[i].Subtract(m.Previous)) > 0 {
				t.Errorf("%s both lost and gained: %v became %v", m.ID, m.Previous, targets[i])
			}
		}
	})
}

func TestRange(t *testing.T) {
	simulate(t, assignor.Range, func(g *group, targets []assignor.Assignment) {
		holders := g.holders(t, targets)
		for _, topic := range g.topics {
			var owners []int
			var shares []assignor.Assignment
			for _, m := range g.subscribers(topic.ID) {
				shares = append(shares, targets[m].Filter(func(p assignor.Partition) bool { return p.Topic == topic.ID }))
			}
			for index := range topic.Partitions {
				owners = append(owners, holders[assignor.Partition{Topic: topic.ID, Index: index}]...)
			}
			if len(shares) > 0 && (len(owners) != int(topic.Partitions) || !slices.IsSorted(owners) || spreadOf(shares) > 1) {
				t.Errorf("the owners of %s are %v", topic.Name, owners)
			}
		}
	})
}

func TestRangePutsStaticMembersFirst(t *testing.T) {
	topics := []*assignor.Topic{newTopic(1, 3)}
	targets := assignor.Range([]assignor.Member{
		{ID: "a", Topics: topics}, {ID: "b", InstanceID: "z", Topics: topics}, {ID: "c", InstanceID: "y", Topics: topics},
	})
	for i, want := range []int32{2, 1, 0} {
		if got := targets[i].Of(topics[0].ID); !slices.Equal(got, []int32{want}) {
			t.Errorf("member %d has %v, want %d", i, got, want)
		}
	}
}

func TestSimple(t *testing.T) {
	simulate(t, assignor.Simple, func(g *group, targets []assignor.Assignment) {
		holders := g.holders(t, targets)
		for p, of := range holders {
			if len(of) == 0 || g.homogeneous && len(of) != (len(g.members)+len(holders)-1)/len(holders) {
				t.Errorf("%v has %d of %d members, with %d partitions", p, len(of), len(g.members), len(holders))
			}
		}
		for i, m := range g.members {
			if len(m.Topics) > 0 && len(targets[i]) == 0 {
				t.Errorf("%s has nothing to do", m.ID)
			}
		}
		if g.homogeneous && spreadOf(targets) > 1 {
			t.Errorf("not balanced: %v", targets)
		}
	})
}

func TestAssignmentSets(t *testing.T) {
	of := func(topic byte, partitions ...int32) assignor.TopicPartitions {
		return assignor.TopicPartitions{Topic: [16]byte{topic}, Partitions: partitions}
	}
	a := assignor.NewAssignment([]assignor.TopicPartitions{of('y', 3, 1), of('x'), of('y', 1, 2)})
	b := assignor.Assignment{of('x', 0), of('y', 2)}
	for name, c := range map[string][2]assignor.Assignment{
		"new":       {a, {of('y', 1, 2, 3)}},
		"union":     {a.Union(b), {of('x', 0), of('y', 1, 2, 3)}},
		"intersect": {a.Intersect(b), {of('y', 2)}},
		"subtract":  {b.Subtract(a), {of('x', 0)}},
		"empty":     {a.Subtract(a), nil},
	} {
		if !c[0].Equal(c[1]) {
			t.Errorf("%s: got %v, want %v", name, c[0], c[1])
		}
	}
}

// The hashes were computed by Kafka 4.4.0.
func TestMetadataHashIsKafkas(t *testing.T) {
	id := [16]byte{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16}
	a, racks := &assignor.Topic{ID: id, Name: "a", Partitions: 3}, []string{"zürich", "east"}
	for want, topics := range map[int64][]*assignor.Topic{
		0:                   nil,
		5887656916916394863: {a},
		6186014326782086239: {{ID: id, Name: "orders", Partitions: 1000}, a},
		6531802976160094650: {{ID: id, Name: "a", Partitions: 2, Racks: [][]string{racks, racks}}},
	} {
		if got := assignor.MetadataHash(topics); got != want {
			t.Errorf("got %d, want %d", got, want)
		}
	}
}

// BenchmarkJoin assigns after one member has joined. In the mixed groups, each member lacks one of ten topics.
func BenchmarkJoin(b *testing.B) {
	for _, size := range []int{1000, 10_000} {
		for _, mixed := range []bool{false, true} {
			var topics []*assignor.Topic
			for n := range 10 {
				topics = append(topics, newTopic(n, int32(size)))
			}
			members := make([]assignor.Member, size)
			for i := range members {
				if members[i].Topics = topics; mixed {
					members[i].Topics = slices.Concat(topics[:i%10], topics[i%10+1:])
				}
			}
			for i, target := range assignor.Uniform(members[1:]) {
				members[i+1].Previous = target
			}
			b.Run(fmt.Sprintf("members=%d/mixed=%t", size, mixed), func(b *testing.B) {
				for b.Loop() {
					assignor.Uniform(members)
				}
			})
		}
	}
}

// With a regular expression, a heartbeat of a few bytes subscribes a member to thousands of topics.
func TestCommonSubscriptionIsNotCopiedForEachTopic(t *testing.T) {
	const size = 2000
	topics, members := make([]*assignor.Topic, size), make([]assignor.Member, size)
	for i := range size {
		topics[i] = &assignor.Topic{ID: [16]byte{byte(i >> 8), byte(i)}, Partitions: 1}
		members[i] = assignor.Member{ID: fmt.Sprint(i), Topics: topics}
	}
	for name, assign := range map[string]assignor.Func{"uniform": assignor.Uniform, "range": assignor.Range} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		assign(members)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 2000*size {
			t.Errorf("%s allocates %d bytes", name, allocated)
		}
	}
}
