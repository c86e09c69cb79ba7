package controller

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/meta"
)

func TestDeletionSurvivesACrashAtEachStep(t *testing.T) {
	path := treeFile(t)
	tree := openTree(t, path)
	c := startOn(t, tree)
	c.mustCreate(t, "keep", 2)
	old := c.mustCreate(t, "gone", 3)
	if err := c.DeleteTopics(t.Context(), []string{"gone", "never was", "gone"}[:2]); err != nil {
		t.Fatal(err)
	}
	if err := c.DeleteTopics(t.Context(), []string{"gone"}); err != nil {
		t.Errorf("marking again: %v", err)
	}
	c, tree = reload(t, tree, path)
	topics := c.mustLoad(t)
	if len(topics) != 2 || !topics[0].Deleting || topics[0].Name != "gone" || len(topics[0].Partitions) != 3 || topics[1].Deleting {
		t.Fatalf("after the mark: %+v", topics)
	}
	if rivals, err := c.rivals(t.Context(), []string{"gone"}); len(rivals) != 1 || err != nil {
		t.Errorf("the name of a marked topic is free: %v, %v", rivals, err)
	}
	if err := c.CompleteDelete(t.Context(), "gone"); err != nil {
		t.Fatal(err)
	}
	if err := c.CompleteDelete(t.Context(), "gone"); err != nil {
		t.Errorf("completing again: %v", err)
	}
	for _, path := range []string{meta.TopicPath("gone"), meta.TopicConfigPath("gone"), meta.DeleteTopicPath("gone"), meta.PartitionsPath("gone")} {
		if exists(t, tree, path) {
			t.Errorf("%s is left", path)
		}
	}
	c, _ = reload(t, tree, path)
	if again := c.mustCreate(t, "gone", 1); again.ID == old.ID {
		t.Error("a new topic has the id of a deleted one")
	}
	if topics := c.mustLoad(t); len(topics) != 2 || topics[0].Deleting || len(topics[0].Partitions) != 1 {
		t.Errorf("after all: %+v", topics)
	}
}

func TestTopicsMadeByOldToolsAreCompleted(t *testing.T) {
	path := treeFile(t)
	tree := openTree(t, path)
	c := startOn(t, tree)
	// What kafka-topics --zookeeper of Kafka 2.3 writes: assignment and configuration only.
	err := tree.Multi(t.Context(), meta.CreateOp("/brokers/topics/old", []byte(`{"version":1,"partitions":{"1":[1],"0":[2,1]}}`), meta.Persistent))
	if err != nil {
		t.Fatal(err)
	}
	first := c.mustLoad(t)
	if len(first) != 1 || first[0].ID == [16]byte{} || first[0].Partitions[0].Leader != 1 || !slices.Equal(first[0].Partitions[0].ISR, []int32{1}) {
		t.Fatalf("%+v", first)
	}
	c, _ = reload(t, tree, path)
	if again := c.mustLoad(t); !reflect.DeepEqual(again, first) {
		t.Errorf("loaded\n%+v, want\n%+v", again, first)
	}
}

// TestNobodyLivesYet: a tool makes a topic while no replica of one of its partitions lives, as when this broker's session has just ended. That partition gets its
// state when one does: an empty set of in-sync replicas would never have a leader.
func TestNobodyLivesYet(t *testing.T) {
	tree := openTree(t, treeFile(t))
	c := startOn(t, tree)
	must(t, tree.Multi(t.Context(), meta.CreateOp("/brokers/topics/old", []byte(`{"version":1,"partitions":{"0":[1],"1":[2]}}`), meta.Persistent)))
	load := func(live []int32, want string) {
		t.Helper()
		topics, err := c.LoadTopics(t.Context(), "old")
		must(t, err)
		changes, err := c.ElectLeaders(t.Context(), topics, live, nil)
		must(t, err)
		if got := leaders(&topics[0]); got != want || len(changes) != 0 {
			t.Errorf("with %v: %s, %d changes; want %s", live, got, len(changes), want)
		}
	}
	must(t, tree.Multi(t.Context(), meta.DeleteOp(meta.BrokerPath(1), meta.AnyVersion)))
	load(nil, "-1/-1[] -1/-1[]")
	must(t, c.Register(t.Context(), nil))
	load([]int32{1}, "1/0[1] -1/-1[]")
	grown, err := c.growByOne(t.Context(), "old")
	if err != nil || leaders(&grown) != "1/0[1] -1/-1[] 1/0[1]" {
		t.Errorf("one partition more: %s, %v", leaders(&grown), err)
	}
	must(t, tree.Multi(t.Context(), meta.CreateOp(meta.BrokerPath(2), meta.BrokerNode{}.Encode(), meta.Ephemeral)))
	load([]int32{1, 2}, "1/0[1] 2/0[2] 1/0[1]")
}

func TestBumpLeaderEpochs(t *testing.T) {
	path := treeFile(t)
	tree := openTree(t, path)
	c := startOn(t, tree)
	c.mustCreate(t, "a", 2)
	c.mustCreate(t, "b", 1)
	topics := c.mustLoad(t)
	for want := int32(1); want <= 2; want++ { // twice: the versions are kept right
		if err := c.BumpLeaderEpochs(t.Context(), topics); err != nil {
			t.Fatal(err)
		}
		if got := topics[0].Partitions[1].LeaderEpoch; got != want {
			t.Errorf("epoch %d, want %d", got, want)
		}
	}
	stale := c.mustLoad(t)
	if err := c.BumpLeaderEpochs(t.Context(), topics); err != nil {
		t.Fatal(err)
	}
	if err := c.BumpLeaderEpochs(t.Context(), stale); err == nil {
		t.Error("an epoch that someone else raised is raised from an old state")
	}
	c, _ = reload(t, tree, path)
	if got := c.mustLoad(t); !reflect.DeepEqual(got, topics) || got[1].Partitions[0].LeaderEpoch != 3 {
		t.Errorf("loaded\n%+v, want\n%+v", got, topics)
	}
	if err := c.BumpLeaderEpochs(t.Context(), nil); err != nil {
		t.Error(err)
	}
}

func TestConfigs(t *testing.T) {
	path := treeFile(t)
	tree := openTree(t, path)
	c := startOn(t, tree)
	c.mustCreate(t, "a", 1)
	own := map[string]string{"flush.ms": "7"}
	if err := c.replaceConfig(t.Context(), meta.TopicConfigPath("a"), own); err != nil {
		t.Fatal(err)
	}
	wantRefusal(t, c.replaceConfig(t.Context(), meta.TopicConfigPath("b"), own), kerr.UnknownTopicOrPartition, "This server does not host this topic-partition.")
	for name, value := range map[string]string{ClusterDefault: "1", BrokerName(1): "2"} {
		for _, v := range []string{"0", value} {
			if err := c.replaceConfig(t.Context(), BrokerConfigPath(name), map[string]string{"log.flush.interval.ms": v}); err != nil {
				t.Fatal(err)
			}
		}
	}
	c, tree = reload(t, tree, path)
	if got := c.mustLoad(t)[0].Config; !maps.Equal(got, own) {
		t.Errorf("topic has %v, want %v", got, own)
	}
	for name, want := range map[string]string{ClusterDefault: "1", BrokerName(1): "2", BrokerName(2): ""} {
		got, err := c.EntityConfig(t.Context(), BrokerConfigPath(name))
		if err != nil || got["log.flush.interval.ms"] != want {
			t.Errorf("%s has %v, %v", name, got, err)
		}
	}
	if got, want := get(t, tree, "/config/brokers/<default>"), `{"version":1,"config":{"log.flush.interval.ms":"1"}}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if err := c.replaceConfig(t.Context(), meta.TopicConfigPath("a"), nil); err != nil || len(c.mustLoad(t)[0].Config) != 0 {
		t.Errorf("clearing: %v", err)
	}
}

func TestProducerIDsNeverRepeat(t *testing.T) {
	path := treeFile(t)
	tree := openTree(t, path)
	c := startOn(t, tree)
	want := int64(0)
	for range 3 {
		for range 2 {
			first, count, err := c.AllocateProducerIDs(t.Context())
			if err != nil || first != want || count != 1000 {
				t.Fatalf("block %d of %d, %v; want %d", first, count, err, want)
			}
			want += count
		}
		c, tree = reload(t, tree, path)
	}
	if got, want := get(t, tree, "/latest_producer_id_block"), `{"version":1,"broker":1,"block_start":"5000","block_end":"5999"}`; got != want {
		t.Errorf("node is %s, want %s", got, want)
	}
	for _, end := range []string{"x", "9223372036854775807", "-2"} {
		node := fmt.Sprintf(`{"version":1,"broker":1,"block_start":"0","block_end":%q}`, end)
		if err := tree.Multi(t.Context(), meta.SetOp("/latest_producer_id_block", []byte(node), meta.AnyVersion)); err != nil {
			t.Fatal(err)
		}
		if first, _, err := c.AllocateProducerIDs(t.Context()); err == nil {
			t.Errorf("after block_end %q: block from %d", end, first)
		}
	}
}

func TestConcurrentChanges(t *testing.T) {
	c := start(t)
	var wg sync.WaitGroup
	ids := make(chan int64, 100)
	for i := range 8 {
		wg.Go(func() {
			name := "t" + strconv.Itoa(i)
			if _, err := c.create(t.Context(), name, 2, nil); err != nil {
				t.Error(err)
			}
			first, _, err := c.AllocateProducerIDs(t.Context())
			if err != nil {
				t.Error(err)
			}
			ids <- first
			if i%2 == 0 {
				if err := c.DeleteTopics(t.Context(), []string{name}); err != nil {
					t.Error(err)
				}
				if err := c.CompleteDelete(t.Context(), name); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	close(ids)
	seen := map[int64]bool{}
	for id := range ids {
		if seen[id] {
			t.Errorf("producer id block %d given twice", id)
		}
		seen[id] = true
	}
	if got := len(c.mustLoad(t)); got != 4 {
		t.Errorf("%d topics, want 4", got)
	}
}

// thousand makes topics with partitions in a tree and reports how long its steps took.
func thousand(t testing.TB, topics, partitions int) *Controller {
	c := start(t)
	var batch []*Topic
	for i := range topics {
		batch = append(batch, newTopic(fmt.Sprintf("topic-%04d", i), int32(partitions), nil))
	}
	began := time.Now()
	if err := c.store(t.Context(), batch...); err != nil {
		t.Fatal(err)
	}
	t.Logf("creating %d × %d: %v", topics, partitions, time.Since(began))
	return c
}

func TestThousandPartitions(t *testing.T) {
	for _, shape := range [][2]int{{1000, 1}, {1, 1000}} {
		c := thousand(t, shape[0], shape[1])
		began := time.Now()
		topics := c.mustLoad(t)
		t.Logf("loading: %v", time.Since(began))
		began = time.Now()
		if err := c.BumpLeaderEpochs(t.Context(), topics); err != nil {
			t.Fatal(err)
		}
		t.Logf("raising epochs: %v", time.Since(began))
		if len(topics) != shape[0] || len(topics[0].Partitions) != shape[1] || topics[0].Partitions[shape[1]-1].LeaderEpoch != 1 {
			t.Errorf("%v: %d topics, first has %d partitions", shape, len(topics), len(topics[0].Partitions))
		}
	}
}

func BenchmarkLoad(b *testing.B) {
	for _, shape := range [][2]int{{1000, 1}, {1, 1000}} {
		b.Run(fmt.Sprintf("%dx%d", shape[0], shape[1]), func(b *testing.B) {
			c := thousand(b, shape[0], shape[1])
			for b.Loop() {
				c.mustLoad(b)
			}
		})
	}
}

// contendedTree lets another broker take a block of producer ids before each of the next few writes.
type contendedTree struct {
	meta.Tree
	rival  *Controller
	losses int
}

func (c *contendedTree) Multi(ctx context.Context, ops ...meta.Op) error {
	if c.losses > 0 {
		c.losses--
		if _, _, err := c.rival.AllocateProducerIDs(ctx); err != nil {
			return err
		}
	}
	return c.Tree.Multi(ctx, ops...)
}

// After a restart of a cluster, all its brokers need a block at once. A producer gives up on the error of a loser.
func TestProducerIDsAreAllocatedWhileManyBrokersCompete(t *testing.T) {
	tree := &contendedTree{Tree: openTree(t, treeFile(t))}
	tree.rival = &Controller{tree: tree.Tree, conf: testConfig()}
	c := startOn(t, tree)
	tree.losses = 20
	if first, _, err := c.AllocateProducerIDs(t.Context()); err != nil || first != 20_000 {
		t.Errorf("got the block from %d and the error %v, want the block after those of the 20 others", first, err)
	}
}
