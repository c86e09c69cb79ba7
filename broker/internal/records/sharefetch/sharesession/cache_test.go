package sharesession

import (
	"context"
	"errors"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// newCache returns a cache of two sessions, and the channel of the sessions that have ended.
func newCache() (*Cache, chan Key) {
	ended := make(chan Key, 10)
	return New(func() int { return 2 }, func(k Key, _ error) { ended <- k }), ended
}

func mustOpen(conn context.Context, t *testing.T, c *Cache, key Key) *Session {
	t.Helper()
	turn, err := c.Open(conn, key, nil)
	if err != nil {
		t.Fatal(err)
	}
	return turn.Session
}

func TestEpochs(t *testing.T) {
	c, _ := newCache()
	key := Key{"g", "a"}
	want := func(epoch int32, want error) {
		t.Helper()
		if _, err := c.Continue(key, epoch, nil, nil); !errors.Is(err, want) {
			t.Fatalf("epoch %d: got %v, want %v", epoch, err, want)
		}
	}
	want(1, kerr.ShareSessionNotFound)
	want(FinalEpoch, kerr.ShareSessionNotFound)
	want(InitialEpoch, kerr.InvalidShareSessionEpoch)
	s := mustOpen(t.Context(), t, c, key)
	want(2, kerr.InvalidShareSessionEpoch)
	want(-2, kerr.InvalidShareSessionEpoch)
	want(1, nil)
	want(1, kerr.InvalidShareSessionEpoch)
	want(2, nil)
	s.epoch = math.MaxInt32
	want(math.MaxInt32, nil)
	want(1, nil)
	want(FinalEpoch, nil)
	c.Close(s)
	want(2, kerr.ShareSessionNotFound)
}

func TestFullCacheRefusesOnlyNewMembers(t *testing.T) {
	c, _ := newCache()
	first := mustOpen(t.Context(), t, c, Key{"g", "a"})
	mustOpen(t.Context(), t, c, Key{"h", "a"})
	if _, err := c.Open(t.Context(), Key{"g", "b"}, nil); !errors.Is(err, kerr.ShareSessionLimitReached) {
		t.Fatalf("third session: %v", err)
	}
	c.Close(mustOpen(t.Context(), t, c, first.Key))
	mustOpen(t.Context(), t, c, Key{"g", "b"})
}

func TestSessionEndsWithItsOwnConnection(t *testing.T) {
	c, ended := newCache()
	key := Key{"g", "a"}
	firstConn, closeFirst := context.WithCancel(t.Context())
	secondConn, closeSecond := context.WithCancel(t.Context())
	first := mustOpen(firstConn, t, c, key)
	second := mustOpen(secondConn, t, c, key)
	closeFirst()
	c.Close(first)
	if !first.Closed() || second.Closed() || !c.Has(key) || len(ended) > 0 {
		t.Fatal("the end of a replaced session has affected its successor")
	}
	closeSecond()
	if got := <-ended; got != key || !second.Closed() || c.HasGroup("g") || c.Len() != 0 {
		t.Fatalf("%v has ended, and %d sessions are left", got, c.Len())
	}
}

func TestPartitionsMatchASet(t *testing.T) {
	c, _ := newCache()
	key := mustOpen(t.Context(), t, c, Key{"g", "a"}).Key
	random := rand.New(rand.NewPCG(1, 2))
	some := func() (list []Partition) {
		for range random.IntN(4) {
			list = append(list, Partition{[16]byte{byte(random.IntN(3))}, random.Int32N(4)})
		}
		return list
	}
	set := map[Partition]bool{}
	var previous, previousCopy []Partition
	for epoch := int32(1); epoch < 1000; epoch++ {
		add, forget := some(), some()
		for _, p := range add {
			set[p] = true
		}
		for _, p := range forget {
			delete(set, p)
		}
		want := slices.SortedFunc(maps.Keys(set), Partition.Compare)
		added := slices.DeleteFunc(slices.Clone(want), func(p Partition) bool { return p.In(previousCopy) })
		turn, err := c.Continue(key, epoch, add, forget)
		if err != nil || !slices.Equal(turn.Partitions, want) || !slices.Equal(turn.Added, added) {
			t.Fatalf("epoch %d: got %+v, %v; want %v with %v added", epoch, turn, err, want, added)
		}
		if !slices.Equal(previous, previousCopy) {
			t.Fatalf("epoch %d has changed the partitions of the request before", epoch)
		}
		previous, previousCopy = turn.Partitions, want
	}
}

func TestTooManyPartitionsChangeNothing(t *testing.T) {
	c, _ := newCache()
	key := mustOpen(t.Context(), t, c, Key{"g", "a"}).Key
	many := make([]Partition, MaxPartitions+1)
	for i := range many {
		many[i].Index = int32(i)
	}
	if _, err := c.Open(t.Context(), key, many); !errors.Is(err, kerr.InvalidRequest) {
		t.Fatalf("opening: %v", err)
	}
	if _, err := c.Continue(key, 1, many, nil); !errors.Is(err, kerr.InvalidRequest) {
		t.Fatalf("adding: %v", err)
	}
	if turn, err := c.Continue(key, 1, many[1:], nil); err != nil || len(turn.Partitions) != MaxPartitions {
		t.Fatalf("%d partitions, %v", len(turn.Partitions), err)
	}
}
