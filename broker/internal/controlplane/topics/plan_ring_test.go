package topics

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
)

// rackedCluster has brokers with ids from 0, as many in each rack as sizes says.
func rackedCluster(sizes ...int) *planInput {
	cl := testCluster()
	cl.racks, cl.conf.shared = map[int32]string{}, true
	for rack, size := range sizes {
		for range size {
			id := int32(len(cl.brokers))
			cl.brokers, cl.racks[id] = append(cl.brokers, id), fmt.Sprint("rack", rack)
		}
	}
	return cl
}

func spread(counts map[int32]int, brokers []int32) int {
	low, high := counts[brokers[0]], 0
	for _, id := range brokers {
		low, high = min(low, counts[id]), max(high, counts[id])
	}
	return high - low
}

func TestPlacementProperties(t *testing.T) {
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		sizes := slices.Repeat([]int{1 + random.IntN(4)}, 1+random.IntN(4))
		if seed%2 == 1 {
			for i := range sizes {
				sizes[i] = 1 + random.IntN(4)
			}
		}
		cl := rackedCluster(sizes...)
		r, n := newRing(cl.brokers, cl.racks), len(cl.brokers)
		replication, partitions, start := 1+random.IntN(n), 1+random.IntN(5*n), random.IntN(n)
		all := r.assign(0, int32(partitions), replication, start)
		fail := func(what string) { t.Fatalf("seed %d, racks of %v: %s: %v", seed, sizes, what, all) }

		leaders, held := map[int32]int{}, map[int32]int{}
		for p, replicas := range all {
			racks := map[string]int{}
			for _, id := range replicas {
				racks[cl.racks[id]]++
				held[id]++
			}
			most := slices.Max(slices.Collect(maps.Values(racks)))
			for rack, size := range sizes {
				if n := racks[fmt.Sprint("rack", rack)]; n < size && n+2 <= most {
					fail("racks are uneven")
				}
			}
			leaders[replicas[0]]++
			switch {
			case len(replicas) != replication || len(slices.Compact(slices.Sorted(slices.Values(replicas)))) != replication:
				fail("wrong number of distinct replicas")
			case len(racks) != min(replication, len(sizes)):
				fail("a rack is left out")
			case spread(leaders, cl.brokers) > 1:
				fail("leaders are uneven")
			case slices.Min(sizes) == slices.Max(sizes) && (p+1)%n == 0 && spread(held, cl.brokers) > 0:
				fail("replicas are uneven after a full round")
			}
		}
		first := random.IntN(partitions)
		added := r.assign(int32(first), int32(partitions-first), replication, start)
		if !slices.EqualFunc(added, all[first:], slices.Equal) {
			fail("partitions that are added later go elsewhere")
		}
	}
}

func TestFailedBrokersPartitionsGoToAllOthers(t *testing.T) {
	successors := map[int32]bool{}
	for _, replicas := range newRing([]int32{0, 1, 2, 3, 4}, nil).assign(0, 20, 2, 0) {
		if replicas[0] == 0 {
			successors[replicas[1]] = true
		}
	}
	if got := slices.Sorted(maps.Keys(successors)); !slices.Equal(got, []int32{1, 2, 3, 4}) {
		t.Errorf("broker 0 is followed by %v", got)
	}
}

func TestBrokerWithoutRackAmongRacks(t *testing.T) {
	cl := rackedCluster(1, 1, 1)
	delete(cl.racks, 1)
	plans := planTopics(cl, []controller.NewTopic{
		auto("two", 3, 2), auto("one", 3, 1), auto("__consumer_offsets", 3, 3), manual("chosen", "0:0,1")})
	for i, p := range plans {
		if p.Err != nil {
			t.Errorf("topic %d: %v", i, p.Err)
		}
	}
}

func TestClusterDoesNotLowerReplicationFactors(t *testing.T) {
	cl := rackedCluster(2)
	cl.conf.Replication = 3
	for i, p := range planTopics(cl, []controller.NewTopic{auto("default", 1, -1), auto("__consumer_offsets", 1, 3)}) {
		if !errors.Is(p.Err, kerr.InvalidReplicationFactor) {
			t.Errorf("topic %d: %+v", i, p)
		}
	}
}

func TestGrowContinuesTheRacks(t *testing.T) {
	cl := rackedCluster(2, 2, 2)
	cl.start = 4
	want := planTopics(cl, []controller.NewTopic{auto("whole", 12, 3)})[0].Topic
	cl.start = 4
	got := planTopics(cl, []controller.NewTopic{auto("grown", 5, 3)})[0].Topic
	if err := grow(cl, &got, 7, nil); err != nil {
		t.Fatal(err)
	}
	sameReplicas := func(a, b controller.Partition) bool { return slices.Equal(a.Replicas, b.Replicas) }
	if !slices.EqualFunc(got.Partitions, want.Partitions, sameReplicas) {
		t.Errorf("got %v, want %v", got.Partitions, want.Partitions)
	}
}
