package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// backUp copies a directory, and returns the function that puts the copy in its place.
func (c repairCluster) backUp(dir string) (restore func()) {
	backup := c.T.TempDir()
	waittest.For(c.T, func() bool { // a running broker may rename a checkpoint or create its commit log meanwhile
		before := describeFiles(dir)
		return os.RemoveAll(backup) == nil && os.CopyFS(backup, os.DirFS(dir)) == nil &&
			slices.Equal(before, describeFiles(dir))
	})
	return func() { brokertest.Must(c.T, os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(backup))) }
}

func describeFiles(dir string) (files []string) {
	entries, _ := os.ReadDir(dir) // the copy fails too
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			files = append(files, fmt.Sprint(e.Name(), info.Size()))
		}
	}
	return files
}

// backUpStopped is backUp for a broker that is stopped meanwhile.
func (c repairCluster) backUpStopped(id int32, dir string) (restore func()) {
	c.Brokers[id].Stop()
	restore = c.backUp(dir)
	c.Start(id)
	c.WaitForISR(topic, 0, c.replicas...)
	return restore
}

// start starts brokers one after the other.
func (c repairCluster) start(ids ...int32) {
	for _, id := range ids {
		c.Start(id)
	}
}

// leave ends a broker, and waits until it has left the ISR.
func (c repairCluster) leave(id int32, end func(*brokertest.Broker)) {
	end(c.Brokers[id])
	if len(c.Running()) > 0 {
		waittest.For(c.T, func() bool { return !slices.Contains(c.State(topic, 0).ISR, id) })
		c.Leader(topic, 0)
	}
}

// Broker 2 misses the third record, and broker 0 is the last to go down and the first to return, without that record.
// Together these two are enough to commit others in its place.
func TestRestoreOfOneBroker(t *testing.T) {
	backups := map[string]func(repairCluster) func(){
		"stopped":   func(c repairCluster) func() { return c.backUpStopped(0, c.Dirs[0]) },
		"snapshot":  func(c repairCluster) func() { return c.backUp(c.Dirs[0]) },
		"partition": func(c repairCluster) func() { return c.backUp(c.dir(0)) },
	}
	ends := map[string]func(*brokertest.Broker){"stop": (*brokertest.Broker).Stop, "kill": (*brokertest.Broker).Kill}
	for what, backUp := range backups {
		for how, end := range ends {
			for _, order := range [][]int32{{0, 2, 1}, {1, 2, 0}} {
				brokertest.Subtest(t, fmt.Sprint(what, " ", how, " ", order), func(t testing.TB) {
					c := startClusterWith(t, []int32{0, 1, 2}, "min.insync.replicas", "2")
					restore := backUp(c)
					c.leave(2, end)
					c.produce("third")
					c.leave(1, end)
					c.leave(0, end)
					restore()
					for _, id := range order {
						if s := c.State(topic, 0); id != order[0] && s.Leader == 0 {
							t.Fatalf("the restored broker leads: %+v", s)
						}
						c.start(id)
					}
					c.wantRepaired("first", "second", "third")
				})
			}
		}
	}
}

func TestRestoreOfOneLogDirectory(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := repairCluster{brokertest.NewCluster(t, 2, "min.insync.replicas", "2").OnZooKeeper(), []int32{0, 1}}
		disks := []string{t.TempDir(), t.TempDir()}
		c.Dirs[0] = strings.Join(disks, ",")
		c.start(0, 1)
		c.CreateTopic("other", c.replicas) // takes the first disk
		c.CreateTopic(topic, c.replicas)
		c.produce("first")
		restore := c.backUpStopped(0, disks[1])
		c.produce("second")
		c.leave(1, (*brokertest.Broker).Stop)
		c.Brokers[0].Stop()
		restore()
		c.start(0)
		c.Leader("other", 0)
		if s := c.State(topic, 0); s.Leader != -1 || !slices.Equal(s.ISR, []int32{1}) {
			t.Fatalf("state is %+v, want the partition to wait for broker 1", s)
		}
		c.start(1)
		c.Dirs[0] = disks[1]
		c.wantRepaired("first", "second")
	})
}

// produceUncommitted writes with acks=1 to a leader whose ISR is too small to commit.
func (c repairCluster) produceUncommitted(leader int32, value string) {
	c.T.Helper()
	c.Leader(topic, 0)
	records := kafkatest.Batch(c.T, batch.None, kafkatest.NewRecord("key", value, kafkatest.NowMillis()))
	resp := kafkatest.Do[*kmsg.ProduceResponse](c.Brokers[leader].Dial(), 7, kafkatest.ProduceRequest(topic, 0, 1, records))
	if code := resp.Topics[0].Partitions[0].ErrorCode; code != 0 {
		c.T.Fatalf("producing with acks=1: error %d", code)
	}
}

// The copy ends with a later epoch than the committed log, so it would win a comparison. No checkpoint knows better.
func TestRestoreOfAPartitionWithADiscardedEpochAfterACrash(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startClusterWith(t, []int32{0, 1}, "min.insync.replicas", "2")
		c.leave(0, (*brokertest.Broker).Stop)
		c.produceUncommitted(1, "third")
		c.Brokers[1].Stop()
		c.start(0)
		electUncleanly(c) // it is eligible, so this only ends the wait for the other
		c.produceUncommitted(0, "stale")
		c.Brokers[0].Stop()
		restore := c.backUp(c.dir(0))
		c.start(1)
		electUncleanly(c)
		c.Leader(topic, 0)
		c.start(0)
		c.wantRepaired("first", "second", "third")
		c.killAll()
		restore()
		c.start(0, 1)
		c.wantRepaired("first", "second", "third")
	})
}

// The copy is as long as the log that it replaces, so the checkpoints fit it.
func TestRestoreOfAPartitionWhoseTailWasTruncatedSince(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startClusterWith(t, []int32{0, 1}, "min.insync.replicas", "2")
		c.leave(1, (*brokertest.Broker).Stop)
		c.produceUncommitted(0, "stale")
		c.Brokers[0].Stop()
		restore := c.backUp(c.dir(0))
		c.start(1)
		electUncleanly(c) // it is eligible, so this only ends the wait for broker 0
		c.Leader(topic, 0)
		c.start(0)
		c.wantRepaired("first", "second")
		c.produce("third")
		c.leave(1, (*brokertest.Broker).Stop)
		c.Brokers[0].Stop()
		restore()
		c.start(0)
		if s := c.State(topic, 0); s.Leader != -1 {
			t.Fatalf("state is %+v, want no leader", s)
		}
		c.start(1)
		c.wantRepaired("first", "second", "third")
	})
}

func TestTopicsThatChangedSinceTheBackup(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startClusterWith(t, []int32{0, 1, 2}, "min.insync.replicas", "2")
		c.CreateTopic("single", []int32{0})
		restore := c.backUpStopped(0, c.Dirs[0])
		c.Controller().MarkForDeletion(topic)
		waittest.For(t, func() bool { return !c.Controller().Exists(meta.TopicPath(topic)) })
		c.CreateTopic(topic, c.replicas)
		c.CreateTopic("new", c.replicas)
		c.produce("again")
		c.killAll()
		restore()
		c.start(0)
		c.Leader("single", 0)
		c.start(1, 2)
		c.WaitForISR("new", 0, c.replicas...)
		c.wantRepaired("again")
	})
}

// With min.insync.replicas=1, the last broker to stop is the only one that is known to have every record.
func TestOutdatedOnlyInSyncReplicaWaitsForTheOperator(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 0, 1)
		restore := c.backUpStopped(0, c.Dirs[0])
		c.produce("third")
		c.leave(1, (*brokertest.Broker).Stop)
		c.Brokers[0].Stop()
		restore()
		c.start(0)
		c.Brokers[0].Stop() // a second start must not forget what the first has found
		c.start(0, 1)
		if s := c.State(topic, 0); s.Leader != -1 {
			t.Fatalf("state is %+v, want no leader", s)
		}
		electUncleanly(c)
		c.wantRepaired("first", "second", "third")
	})
}

// restoreUnnoticed makes broker 0 the leader without the third record, which the stopped broker 1 knows to be
// committed.
func restoreUnnoticed(t testing.TB) repairCluster {
	c := startCluster(t, 0, 1)
	restore := c.backUp(c.Dirs[0])
	c.produce("third")
	waittest.Until(t, func() error { return waittest.Equal(c.Brokers[1].Partition(topic, 0).Log.HighWatermark(), 3) })
	c.leave(1, (*brokertest.Broker).Stop)
	c.Brokers[0].Kill()
	restore()
	c.start(0)
	c.Leader(topic, 0)
	return c
}

func TestFollowerTakesOverFromALeaderThatLacksCommittedRecords(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := restoreUnnoticed(t)
		c.start(1)
		c.wantRepaired("first", "second", "third")
	})
}

func TestBothHistoriesAreKeptUntilTheOperatorChooses(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := restoreUnnoticed(t)
		c.produce("other")
		checks := brokertest.Part[*health.Checks](c.StartWith(1, broker.Config{}))
		waittest.For(t, func() bool {
			return slices.ContainsFunc(checks.Problems(), func(p problem.Problem) bool {
				return p.Fails && strings.Contains(p.String(), "gregor repair disputed_records")
			})
		})
		if got := kafkatest.Values(t, c.read(1), 0); !slices.Equal(got, []string{"first", "second", "third"}) {
			t.Fatalf("the follower has %q", got)
		}
		choose(t, c.Brokers[1], "disputed_records", "follow")
		c.produce("meanwhile")
		c.wantRepaired("first", "second", "other", "meanwhile")
		client := c.Brokers[1].Dial()
		read := protocol.SetAsideRead{ID: awaitItem(t, client, "set_aside").ID}
		kept, err := put(client, protocol.ReadSetAside, read)
		if got := kafkatest.Values(t, kept, 0); err != nil || !slices.Equal(got, []string{"first", "second", "third"}) {
			t.Errorf("what was set aside has %q, %v", got, err)
		}
	})
}

func TestUncleanElectionPermitsTruncation(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 1, 2)
		c.leave(2, (*brokertest.Broker).Stop)
		c.produce("third")
		c.Brokers[1].Stop()
		waittest.Until(t, func() error { return waittest.Equal(c.State(topic, 0).Leader, -1) })
		c.start(2)
		electUncleanly(c)
		c.Leader(topic, 0)
		c.start(1)
		c.wantRepaired("first", "second")
	})
}

func TestFailedStartDoesNotMakeASnapshotCurrent(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 0, 1)
		restore := c.backUp(c.Dirs[0])
		c.produce("third")
		c.killAll()
		restore()
		session := c.ZooKeeper.Session()
		session.Intercept(func(call brokertest.Call) error {
			if call.Writes(meta.PartitionStatePath(topic, 0)) {
				return os.ErrDeadlineExceeded
			}
			return nil
		})
		if brokertest.NewMember(t, session, broker.Config{}, c.Dirs[0], "broker.id", "0").Start(t.Context()) == nil {
			t.Fatal("the broker has registered without its mark")
		}
		c.start(0)
		if s := c.State(topic, 0); s.Leader != -1 {
			t.Fatalf("state is %+v, want no leader", s)
		}
		c.start(1)
		c.wantRepaired("first", "second", "third")
	})
}

func TestLeaderEpochsAreNotReusedAfterTheMetadataIsRestored(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 0, 1)
		old := c.State(topic, 0)
		c.leave(1, (*brokertest.Broker).Stop)
		c.produce("third")
		used := c.State(topic, 0).LeaderEpoch
		c.killAll()
		brokertest.Must(t, c.ZooKeeper.Multi(t.Context(), meta.SetOp(meta.PartitionStatePath(topic, 0), old.Encode(), meta.AnyVersion)))
		c.start(0)
		if got := c.State(topic, 0).LeaderEpoch; got <= used {
			t.Errorf("the leader epoch is %d, and the log has records of epoch %d", got, used)
		}
		c.start(1)
		c.produce("fourth")
		c.wantRepaired("first", "second", "third", "fourth")
	})
}

func TestRestoreOnTheQuorum(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.StartCluster(t, 3)
		c := repairCluster{q, []int32{0, 1, 2}}
		c.CreateTopic(topic, c.replicas)
		c.produce("first")
		q.StopAll()
		restore := []func(){c.backUp(c.Dirs[0]), c.backUp(c.Dirs[1]), c.backUp(c.Dirs[2])}
		q.StartAll()
		c.wantRepaired("first")
		c.produce("second")
		c.leave(2, (*brokertest.Broker).Stop)
		c.Brokers[1].Stop()
		c.Brokers[0].Stop()
		restore[0]()
		q.Start(1, 2)
		q.Start(0)
		c.wantRepaired("first", "second")

		q.StopAll()
		for _, one := range restore {
			one()
		}
		q.StartAll()
		c.wantRepaired("first")
	})
}

// The broker whose disk has failed is the stored leader, and the first to register.
func TestFailedDirectoryAfterAPowerCut(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := repairCluster{brokertest.NewCluster(t, 2).OnZooKeeper(), []int32{0, 1}}
		failing := t.TempDir()
		c.Dirs[0] += "," + failing
		c.start(0, 1)
		c.CreateTopic("other", c.replicas) // takes the first disk
		c.CreateTopic(topic, c.replicas)
		c.produce("first")
		c.killAll()
		away := filepath.Join(t.TempDir(), "away")
		brokertest.Must(t, os.Rename(failing, away), os.WriteFile(failing, nil, 0o600))
		c.start(0)
		if s := c.State(topic, 0); !slices.Equal(s.ISR, []int32{1}) {
			t.Fatalf("state is %+v, want only the other replica in sync", s)
		}
		c.start(1)
		c.produce("second")

		c.Brokers[0].Stop()
		brokertest.Must(t, os.Remove(failing), os.Rename(away, failing))
		c.start(0)
		c.Dirs[0] = failing
		c.wantRepaired("first", "second")
	})
}
