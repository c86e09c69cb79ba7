package placement

import (
	"math/rand/v2"
	"slices"
	"testing"
)

const gib = 1 << 30

// bytes returns the size of the replicas by broker id.
func (c cluster) bytes() map[int32]int64 {
	all := map[int32]int64{}
	for _, p := range c.partitions {
		for _, id := range p.Replicas {
			all[id] += p.Bytes
		}
	}
	return all
}

func (c *cluster) add(n int, bytes int64, replicas ...int32) {
	for range n {
		id := ID{"t", int32(len(c.partitions))}
		c.partitions = append(c.partitions, Partition{ID: id, Replicas: replicas, ISR: replicas, Bytes: bytes})
	}
}

func TestBalanceEvensBytesWhenReplicasAreEven(t *testing.T) {
	c := cluster{brokers: brokers(3, 0)}
	c.add(6, gib, 0)
	c.add(6, 0, 1)
	c.add(6, 1000, 2)
	moves := Balance(c.brokers, c.partitions)
	next := c.after(t, moves)
	replicas, _ := next.counts()
	for id, bytes := range next.bytes() {
		if bytes/gib != 2 || replicas[id] != 6 {
			t.Errorf("broker %d has %d replicas with %d bytes", id, replicas[id], bytes)
		}
	}
	if copies(moves) != 8 {
		t.Errorf("four swaps are enough, but the plan is %v", moves)
	}
}

func TestBalanceIgnoresSmallDifferences(t *testing.T) {
	for _, sizes := range [][2]int64{{1 << 20, 0}, {gib + gib/20, gib}} {
		c := cluster{brokers: brokers(2, 0)}
		c.add(10, sizes[0], 0)
		c.add(10, sizes[1], 1)
		if moves := Balance(c.brokers, c.partitions); len(moves) > 0 {
			t.Errorf("sizes %v: %v", sizes, moves)
		}
	}
}

func TestBalanceRelievesASmallDisk(t *testing.T) {
	c := cluster{brokers: brokers(2, 0)}
	c.add(19, 5*gib, 0)
	c.add(19, 5*gib, 1)
	c.brokers[0].Disk, c.brokers[1].Disk = Disk{100 * gib, 5 * gib}, Disk{1000 * gib, 905 * gib}
	if b, ok := Overfull(c.brokers); !ok || b.ID != 0 {
		t.Fatalf("overfull: %v, %v", b, ok)
	}
	next := c.after(t, Balance(c.brokers, c.partitions))
	if _, ok := Overfull(next.brokers); ok || next.bytes()[0] != 80*gib {
		t.Errorf("bytes %v", next.bytes())
	}
}

func TestBalanceWorksWhenAllDisksAreRatherFull(t *testing.T) {
	c := cluster{brokers: brokers(2, 0)}
	c.add(2, gib, 0)
	c.brokers[0].Disk, c.brokers[1].Disk = Disk{100 * gib, 12 * gib}, Disk{100 * gib, 12 * gib}
	if _, overfull := Overfull(c.brokers); overfull || copies(Balance(c.brokers, c.partitions)) != 1 {
		t.Errorf("overfull %v, plan %v", overfull, Balance(c.brokers, c.partitions))
	}
}

func TestBalanceWithSizesSettles(t *testing.T) {
	forRandomClusters(t, func(t *testing.T, c cluster, r *rand.Rand) {
		for i := range c.partitions {
			c.partitions[i].Bytes = r.Int64N(gib) >> r.IntN(8)
		}
		for i := range c.brokers {
			used := c.bytes()[int32(i)]
			free := r.Int64N(10 * gib)
			c.brokers[i].Disk = Disk{used + free + 1, free}
		}
		next := c.after(t, Balance(c.brokers, c.partitions))
		for i, p := range next.partitions {
			if c.racksOf(p.Replicas) < c.racksOf(c.partitions[i].Replicas) {
				t.Errorf("%v became %v", c.partitions[i].Replicas, p.Replicas)
			}
		}
		for i, b := range next.brokers {
			if b.Disk.Free < c.brokers[i].Disk.Free && b.Disk.room(limitPercent(c.brokers, balancedPercent)) < 0 {
				t.Errorf("broker %d was filled to %v", b.ID, b.Disk)
			}
		}
		if again := Balance(next.brokers, next.partitions); len(again) > 0 {
			t.Errorf("a second run moves %v", again)
		}
	})
}

func TestBalanceLeavesClosedBrokersAndPinnedPartitions(t *testing.T) {
	c := cluster{brokers: brokers(3, 0)}
	c.add(4, gib, 0)
	c.brokers[1].Closed = true
	for i := range 3 {
		c.partitions[i].Pinned = true
	}
	moves := Balance(c.brokers, c.partitions)
	if len(moves) != 1 || moves[0].Partition != 3 || !slices.Equal(moves[0].To, []int32{2}) {
		t.Errorf("%v", moves)
	}
}

func TestDrainEvensBytes(t *testing.T) {
	c := cluster{brokers: brokers(3, 0)}
	for range 4 {
		c.add(1, gib, 2)
		c.add(1, 0, 2)
	}
	moves, err := Drain(c.brokers[:2], c.partitions, []int32{2})
	if bytes := c.after(t, moves).bytes(); err != nil || bytes[0] != 2*gib || bytes[1] != 2*gib {
		t.Errorf("%v, %v", bytes, err)
	}
}

func TestReplace(t *testing.T) {
	full := Disk{100 * gib, 4 * gib}
	for name, test := range map[string]struct {
		change func(c *cluster)
		want   []int32 // nil if the replica stays
	}{
		"the free rack comes first":    {func(*cluster) {}, []int32{0, 1, 5}},
		"a closed broker has its rack": {func(c *cluster) { c.brokers[0].Closed = true }, []int32{0, 1, 5}},
		"room comes before racks":      {func(c *cluster) { c.brokers[5].Disk, c.brokers[4].Closed = full, true }, []int32{0, 1, 3}},
		"no room":                      {func(c *cluster) { c.brokers[3].Disk, c.brokers[4].Disk, c.brokers[5].Disk = full, full, full }, nil},
		"no other broker":              {func(c *cluster) { c.brokers = c.brokers[:3] }, nil},
	} {
		c := cluster{brokers: brokers(6, 3)}
		c.add(1, gib, 0, 1, 2)
		c.add(3, 0, 5)
		test.change(&c)
		moves, unplaced := Replace(slices.Delete(c.brokers, 2, 3), c.partitions, []int32{2})
		if test.want == nil && (len(moves) > 0 || unplaced != 1) ||
			test.want != nil && (len(moves) != 1 || unplaced != 0 || !slices.Equal(moves[0].To, test.want)) {
			t.Errorf("%s: %v, %d unplaced", name, moves, unplaced)
		}
	}
}

func TestSumDisks(t *testing.T) {
	got := SumDisks([]Disk{{100 * gib, 50 * gib}, {-1, -1}, {100 * gib, 50*gib - 4096}, {100 * gib, 10 * gib}})
	if want := (Disk{200 * gib, 60 * gib}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

// thirtyThousand has nine brokers, one of them new, and partitions of very different sizes.
func thirtyThousand() cluster {
	c, r := cluster{brokers: brokers(9, 0)}, rand.New(rand.NewPCG(1, 0))
	for range 300 {
		c.addTopic(r, 100, 3, 8)
	}
	for i, p := range c.partitions {
		c.partitions[i].Bytes = r.Int64N(gib) >> r.IntN(12) >> min(p.Replicas[0], 3)
	}
	return c
}

func TestThirtyThousandPartitionsWithSizes(t *testing.T) {
	c := thirtyThousand()
	next := c.after(t, Balance(c.brokers, c.partitions))
	replicas, _ := next.counts()
	var mebibytes []int
	for _, bytes := range next.bytes() {
		mebibytes = append(mebibytes, int(bytes>>20))
	}
	if spread(replicas) > 1 || spread(mebibytes) > slices.Max(mebibytes)/10 {
		t.Errorf("replicas %v, MiB %v", replicas, mebibytes)
	}
}

func BenchmarkBalance(b *testing.B) {
	c := thirtyThousand()
	for b.Loop() {
		Balance(c.brokers, c.partitions)
	}
}
