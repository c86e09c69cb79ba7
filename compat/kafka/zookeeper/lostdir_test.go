package zookeeper

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/internal/poll"
	"gregor/compat/peer"
)

// TestLostDirectory: an Apache Kafka loses one of its log directories while gregor is the controller. What is in it has no leader any more and is offline, the rest
// goes on, and all is led when Kafka has started again with the directory.
func TestLostDirectory(t *testing.T) {
	long.Only(t)
	p := &pair{t: t, zk: peer.ZooKeeper(t) + "/lostdir", version: "3.9.1", have: map[string]int{}}
	p.gregor = harness.Start(t, harness.Config{Set: onZooKeeper(p.zk, ourID)})
	good, bad := t.TempDir(), filepath.Join(t.TempDir(), "bad")
	settings := []string{"log.dirs=" + good + "," + bad, "log.flush.offset.checkpoint.interval.ms=500", "log.initial.task.delay.ms=500"}
	start := func() { p.kafka = p.startKafka(good, settings...) }
	start()
	p.controller(ourID)
	p.create("spread", 1, 1, 1, 1)
	p.leaders("spread", 1, 1, 1, 1)
	p.use("spread")

	var want []int32
	for n := range 4 {
		leader := int32(1)
		if _, err := os.Stat(filepath.Join(bad, "spread-"+strconv.Itoa(n))); err == nil {
			leader = -1
		}
		want = append(want, leader)
	}
	if !slices.Contains(want, 1) || !slices.Contains(want, -1) {
		t.Fatalf("Kafka did not spread the partitions over its directories: %v", want)
	}
	gone := bad + ".gone"
	if err := os.Rename(bad, gone); err != nil {
		t.Fatal(err)
	}
	p.leaders("spread", want...)
	for _, seed := range p.seeds() {
		poll.For(p.t, "offline replicas at "+seed, func(ctx context.Context) error {
			detail, err := p.topic(ctx, seed, "spread")
			for n, part := range detail.Partitions {
				if offline := slices.Equal(part.OfflineReplicas, []int32{1}); offline != (want[n] == -1) {
					err = fmt.Errorf("partition %d: leader %d, offline %v", n, part.Leader, part.OfflineReplicas)
				}
			}
			return err
		})
	}

	p.kafka.Kill(t)
	p.leadersAt(p.gregor.Addr(), "spread", -1, -1, -1, -1)
	if err := os.RemoveAll(bad); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(gone, bad); err != nil {
		t.Fatal(err)
	}
	start()
	p.leaders("spread", 1, 1, 1, 1)
	p.use("spread")
	if log := p.gregor.Log(); strings.Count(log, "cannot use its replica") < 1 {
		t.Errorf("gregor's log does not name the replicas:\n%s", log)
	}
}
