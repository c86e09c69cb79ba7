package placement

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

type cluster struct {
	brokers    []Broker
	partitions []Partition
}

func brokers(n, racks int) []Broker {
	all := make([]Broker, n)
	for i := range all {
		all[i].ID = int32(i)
		if racks > 0 {
			all[i].Rack = fmt.Sprint("rack", i%racks)
		}
	}
	return all
}

// addTopic places a topic at random on the first brokers, without regard to racks.
func (c *cluster) addTopic(r *rand.Rand, partitions, factor, brokers int) {
	name := fmt.Sprint("topic", len(c.partitions))
	for p := range partitions {
		var replicas []int32
		for len(replicas) < factor {
			if id := r.Int32N(int32(brokers)); !slices.Contains(replicas, id) {
				replicas = append(replicas, id)
			}
		}
		c.partitions = append(c.partitions, Partition{ID: ID{name, int32(p)}, Replicas: replicas, ISR: replicas})
	}
}

// forRandomClusters checks a property on small clusters, half of them with racks. Each has a broker to spare.
func forRandomClusters(t *testing.T, check func(t *testing.T, c cluster, r *rand.Rand)) {
	for seed := range uint64(2000) {
		r := rand.New(rand.NewPCG(seed, 0))
		n := 2 + r.IntN(8)
		c := cluster{brokers: brokers(n, r.IntN(2)*(2+r.IntN(3)))}
		used := 1 + r.IntN(n)
		for range 1 + r.IntN(5) {
			c.addTopic(r, 1+r.IntN(12), 1+r.IntN(min(used, n-1, 4)), used)
		}
		if check(t, c, r); t.Failed() {
			t.Fatalf("seed %d: %v", seed, c)
		}
	}
}

// after returns the cluster that moves lead to.
func (c cluster) after(t *testing.T, moves []Move) cluster {
	next := cluster{slices.Clone(c.brokers), slices.Clone(c.partitions)}
	for i, p := range next.partitions {
		if len(moves) == 0 || moves[0].ID != p.ID {
			continue
		}
		m := moves[0]
		if !slices.Equal(m.From, p.Replicas) || slices.Equal(m.From, m.To) ||
			len(slices.Compact(slices.Sorted(slices.Values(m.To)))) != len(m.To) {
			t.Errorf("invalid move %v of %v", m, p)
		}
		next.partitions[i], moves = Partition{ID: p.ID, Replicas: m.To, ISR: m.To, Bytes: p.Bytes}, moves[1:]
	}
	if len(moves) > 0 {
		t.Errorf("moves out of order: %v", moves)
	}
	before, after := c.bytes(), next.bytes()
	for i, b := range next.brokers {
		if b.Disk.Total > 0 {
			next.brokers[i].Disk.Free -= after[b.ID] - before[b.ID]
		}
	}
	return next
}

func (c cluster) counts() (replicas, leaders []int) {
	replicas, leaders = make([]int, len(c.brokers)), make([]int, len(c.brokers))
	for _, p := range c.partitions {
		leaders[p.Replicas[0]]++
		for _, id := range p.Replicas {
			replicas[id]++
		}
	}
	return replicas, leaders
}

func (c cluster) racksOf(ids []int32) int {
	racks := map[string]bool{}
	for _, id := range ids {
		racks[c.brokers[id].Rack] = true
	}
	return len(racks)
}

func countRacks(brokers []Broker) int {
	racks := map[string]bool{}
	for _, b := range brokers {
		racks[b.Rack] = true
	}
	return len(racks)
}

func copies(moves []Move) (n int) {
	for _, m := range moves {
		n += len(m.Added())
	}
	return n
}

func spread(counts []int) int { return slices.Max(counts) - slices.Min(counts) }

// fewestCopies is what the brokers have above an even share, if the fullest ones keep the remainder.
func fewestCopies(counts []int) (n int) {
	total := 0
	for _, count := range counts {
		total += count
	}
	for i, count := range slices.Sorted(slices.Values(counts)) {
		n += max(count-(total+i)/len(counts), 0)
	}
	return n
}

func TestBalanceProperties(t *testing.T) {
	forRandomClusters(t, func(t *testing.T, c cluster, _ *rand.Rand) {
		moves := Balance(c.brokers, c.partitions)
		next := c.after(t, moves)
		before, _ := c.counts()
		replicas, leaders := next.counts()
		for i, p := range next.partitions {
			if len(p.Replicas) != len(c.partitions[i].Replicas) ||
				c.racksOf(p.Replicas) != min(len(p.Replicas), countRacks(c.brokers)) {
				t.Errorf("%v became %v", c.partitions[i].Replicas, p.Replicas)
			}
			for _, id := range p.Replicas {
				if leaders[id]+2 <= leaders[p.Replicas[0]] {
					t.Errorf("broker %d should lead %v: leaders %v", id, p.Replicas, leaders)
				}
			}
		}
		byRack := map[string][]int{}
		for i, b := range c.brokers {
			byRack[b.Rack] = append(byRack[b.Rack], replicas[i])
		}
		if slices.ContainsFunc(slices.Collect(maps.Values(byRack)), func(counts []int) bool { return spread(counts) > 1 }) {
			t.Errorf("replicas by rack: %v", byRack)
		}
		if len(byRack) == 1 && copies(moves) != fewestCopies(before) {
			t.Errorf("%d copies for %v, want %d", copies(moves), before, fewestCopies(before))
		}
		if again := Balance(c.brokers, next.partitions); len(again) > 0 {
			t.Errorf("a second run moves %v", again)
		}
		if !reflect.DeepEqual(moves, Balance(c.brokers, c.partitions)) {
			t.Error("the same input gave another plan")
		}
	})
}

func TestBalanceEvensLeadersOfOneReplicationFactor(t *testing.T) {
	forRandomClusters(t, func(t *testing.T, c cluster, r *rand.Rand) {
		c = cluster{brokers: brokers(len(c.brokers), 0)}
		used := 1 + r.IntN(len(c.brokers))
		c.addTopic(r, 1+r.IntN(50), 1+r.IntN(used), used)
		if _, leaders := c.after(t, Balance(c.brokers, c.partitions)).counts(); spread(leaders) > 1 {
			t.Errorf("leaders %v", leaders)
		}
	})
}

func TestNewBrokerGetsAShareOfEveryTopic(t *testing.T) {
	c, r := cluster{brokers: brokers(4, 0)}, rand.New(rand.NewPCG(1, 0))
	for range 5 {
		c.addTopic(r, 12, 3, 3)
	}
	shares := map[string]int{}
	for _, m := range Balance(c.brokers, c.partitions) {
		shares[m.Topic] += len(m.Added())
	}
	if len(shares) != 5 || spread(slices.Collect(maps.Values(shares))) > 1 {
		t.Errorf("copies by topic: %v", shares)
	}
}

func TestDrainProperties(t *testing.T) {
	forRandomClusters(t, func(t *testing.T, c cluster, r *rand.Rand) {
		drained := r.IntN(len(c.brokers))
		rest := slices.Delete(slices.Clone(c.brokers), drained, drained+1)
		moves, err := Drain(rest, c.partitions, []int32{int32(drained)})
		before, _ := c.counts()
		replicas, _ := c.after(t, moves).counts()
		if err != nil || replicas[drained] != 0 || len(moves) != before[drained] || copies(moves) != len(moves) {
			t.Errorf("draining %d: %v, %v", drained, moves, err)
		}
		for _, m := range moves {
			keepsLeader := m.To[0] == m.From[0] || m.From[0] == int32(drained)
			if len(m.To) != len(m.From) || !keepsLeader || c.racksOf(m.To) < min(c.racksOf(m.From), countRacks(rest)) {
				t.Errorf("draining %d: %v became %v", drained, m.From, m.To)
			}
		}
	})
}

func TestResizeProperties(t *testing.T) {
	forRandomClusters(t, func(t *testing.T, c cluster, r *rand.Rand) {
		n, spared := 1+r.IntN(len(c.brokers)), c.partitions[0].Topic
		moves, err := Resize(c.brokers, c.partitions, n, func(topic string) bool { return topic != spared })
		if err != nil {
			t.Error(err)
		}
		for _, p := range c.after(t, moves).partitions {
			if p.Topic != spared && len(p.Replicas) != n {
				t.Errorf("%v has replicas %v, want %d", p.ID, p.Replicas, n)
			}
		}
		for _, m := range moves {
			added := max(n-len(m.From), 0)
			racks := min(c.racksOf(m.From)+added, n, countRacks(c.brokers))
			if m.Topic == spared || m.To[0] != m.From[0] || len(m.Added()) != added || c.racksOf(m.To) != racks {
				t.Errorf("%d replicas: %v became %v", n, m.From, m.To)
			}
		}
	})
}

func everyTopic(string) bool { return true }

func TestResizeRemovesDeadAndLaggingReplicasFirst(t *testing.T) {
	moves, err := Resize(brokers(3, 0), []Partition{
		{ID: ID{"t", 0}, Replicas: []int32{9, 0, 1}, ISR: []int32{0, 1}},
		{ID: ID{"t", 1}, Replicas: []int32{0, 1, 2}, ISR: []int32{0, 1}},
	}, 2, everyTopic)
	if err != nil || !slices.Equal(moves[0].To, []int32{0, 1}) || !slices.Equal(moves[1].To, []int32{0, 1}) {
		t.Errorf("%v, %v", moves, err)
	}
}

func TestTooFewBrokers(t *testing.T) {
	partitions := []Partition{{ID: ID{"t", 0}, Replicas: []int32{0, 1, 2}}}
	_, drainErr := Drain(brokers(2, 0), partitions, []int32{2})
	_, resizeErr := Resize(brokers(3, 0), partitions, 4, everyTopic)
	_, emptyErr := Drain(nil, partitions, []int32{0, 1, 2})
	for _, err := range []error{drainErr, resizeErr, emptyErr} {
		if _, ok := errors.AsType[*TooFewBrokersError](err); !ok {
			t.Errorf("got %v", err)
		}
	}
}

// A planner that is quadratic in the partitions would not finish this before the test's timeout.
func TestHundredThousandPartitions(t *testing.T) {
	c, r := cluster{brokers: brokers(30, 3)}, rand.New(rand.NewPCG(1, 0))
	for range 1000 {
		c.addTopic(r, 100, 3, 15)
	}
	replicas, leaders := c.after(t, Balance(c.brokers, c.partitions)).counts()
	if spread(replicas) > 1 || spread(leaders) > 1 {
		t.Errorf("replicas %v, leaders %v", replicas, leaders)
	}
}
