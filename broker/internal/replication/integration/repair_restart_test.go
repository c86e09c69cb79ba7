package integration_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// losses are the ways in which a stopped broker loses the partition's second record, or both.
func losses() map[string]func(c repairCluster, id int32) {
	return map[string]func(repairCluster, int32){
		"wiped": func(c repairCluster, id int32) { brokertest.Must(c.T, os.RemoveAll(c.Dirs[id])) },
		"damaged": func(c repairCluster, id int32) {
			c.checkpoint(id, "recovery-point", "2")
			brokertest.Must(c.T, os.Truncate(c.segment(id), 100))
		},
		"earlier topic": func(c repairCluster, id int32) { // as in a backup from before the topic was created again
			otherID := []byte("version: 0\ntopic_id: AQAAAAAAAAAAAAAAAAAAAQ")
			brokertest.Must(c.T, os.WriteFile(c.dir(id)+"/partition.metadata", otherID, 0o600))
		},
		"short": func(c repairCluster, id int32) {
			c.checkpoint(id, "recovery-point", "0")
			c.checkpoint(id, "replication", "2")
			c.flip(id, "second")
		},
	}
}

// The broker that has lost records is the stored leader, starts first and becomes the controller.
func TestLossWhileAllBrokersAreDown(t *testing.T) {
	for name, lose := range losses() {
		brokertest.Subtest(t, name, func(t testing.TB) {
			c := startCluster(t, 0, 1, 2)
			c.killAll()
			lose(c, 0)
			c.Start(0)
			c.Controller()
			if s := c.State(topic, 0); s.Leader != -1 || !slices.Equal(s.ISR, []int32{1, 2}) {
				t.Fatalf("state is %+v, want no leader and the other replicas in sync", s)
			}
			c.Start(1)
			c.Start(2)
			c.wantRepaired("first", "second")
			if got := c.setAside(0); (got == 1) != (name == "damaged" || name == "earlier topic") {
				t.Errorf("%d directories are set aside", got)
			}
		})
	}
}

func TestLossOfTheOnlyInSyncReplica(t *testing.T) {
	for name, lose := range losses() {
		for role, only := range map[string]int32{"controller": 0, "member": 2} {
			brokertest.Subtest(t, name+" "+role, func(t testing.TB) {
				c := startCluster(t, only, 1)
				c.Brokers[1].Kill()
				c.WaitForISR(topic, 0, only)
				c.killAll()
				lose(c, only)
				var lines kafkatest.LogBuffer
				for _, id := range []int32{0, 1, 2} {
					c.StartWith(id, broker.Config{Logger: slog.New(slog.NewTextHandler(&lines, nil))})
				}
				awaitOffline(c, only)
				if !strings.Contains(lines.String(), "gregor repair --topic=t") {
					t.Fatalf("the log does not name the way out:\n%s", lines.String())
				}
				electUncleanly(c)
				c.wantRepaired("first", "second")
			})
		}
	}
}

// awaitOffline waits until the controller has given up on a replica, and the partition has no leader.
func awaitOffline(c repairCluster, id int32) {
	waittest.For(c.T, func() bool {
		offline := c.Controller().Partition(topic, 0).Leadership().Offline
		return slices.Contains(offline, id) && c.State(topic, 0).Leader == -1
	})
}

func electUncleanly(c repairCluster) {
	r := kmsg.NewPtrElectLeadersRequest()
	r.ElectionType, r.Topics = 1, []kmsg.ElectLeadersRequestTopic{{Topic: topic, Partitions: []int32{0}}}
	client := c.Controller().Dial()
	waittest.For(c.T, func() bool {
		code := kafkatest.Do[*kmsg.ElectLeadersResponse](client, 2, r).Topics[0].Partitions[0].ErrorCode
		return code == 0 || code == kerr.ElectionNotNeeded.Code
	})
}

func TestRestoredDirectoryLeadsAgain(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 2, 1)
		c.Brokers[1].Kill()
		c.WaitForISR(topic, 0, 2)
		c.produce("third")
		c.Brokers[2].Stop()
		elsewhere := t.TempDir() + "/backup"
		brokertest.Must(t, os.Rename(c.dir(2), elsewhere))
		c.Start(2)
		c.Start(1)
		awaitOffline(c, 2)
		c.Brokers[2].Stop()
		brokertest.Must(t, os.Rename(elsewhere, c.dir(2)))
		c.Start(2)
		c.wantRepaired("first", "second", "third")
	})
}

// These are the steps of docs/reference/damage.md.
func TestOperatorKeepsWhatTheOnlyInSyncReplicaHas(t *testing.T) {
	for _, name := range []string{"short", "damaged"} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			c := startCluster(t, 2, 1)
			c.Brokers[1].Kill()
			c.WaitForISR(topic, 0, 2)
			c.produce("third")
			c.Brokers[2].Kill()
			c.checkpoint(2, "replication", "3")
			c.checkpoint(2, "recovery-point", map[string]string{"short": "0", "damaged": "3"}[name])
			brokertest.Must(t, os.Truncate(c.segment(2), int64(len(c.read(2))-1)))
			c.Start(2)
			awaitOffline(c, 2)

			c.Brokers[2].Stop()
			if name == "damaged" {
				salvage, err := logdir.PlanSalvage(vfs.OS(), c.dir(2))
				brokertest.Must(t, err)
				brokertest.Must(t, salvage.Apply())
				c.Start(2)
				awaitOffline(c, 2)
				c.Brokers[2].Stop()
			}
			brokertest.Must(t, os.Remove(filepath.Join(c.dir(2), log.LossFile)))
			c.Start(2)
			c.Start(1)
			c.wantRepaired("first", "second")
		})
	}
}

func TestTopicWithASuspendedReplicaCanBeDeleted(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 2, 1)
		c.Brokers[1].Kill()
		c.WaitForISR(topic, 0, 2)
		c.Brokers[2].Kill()
		losses()["damaged"](c, 2)
		c.Start(2)
		c.Start(1)
		awaitOffline(c, 2)
		c.Controller().MarkForDeletion(topic)
		waittest.For(t, func() bool { return !c.Controller().Exists(meta.TopicPath(topic)) })
	})
}

func TestLeaderEpochRisesBeforeTheRegistration(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 1, 2)
		c.CreateTopic("single", []int32{1})
		c.killAll()
		before, single := c.State(topic, 0), c.State("single", 0)
		session := c.ZooKeeper.Session()
		var conflict sync.Once
		var registering, registeringSingle meta.PartitionState
		session.Intercept(func(call brokertest.Call) (err error) {
			if path := meta.PartitionStatePath(topic, 0); call.Writes(path) {
				conflict.Do(func() { err = c.ZooKeeper.Multi(t.Context(), meta.SetOp(path, before.Encode(), meta.AnyVersion)) })
			}
			if call.Writes(meta.BrokerPath(1)) {
				registering, registeringSingle = c.State(topic, 0), c.State("single", 0)
			}
			return err
		})
		brokertest.NewMember(t, session, broker.Config{}, c.Dirs[1], "broker.id", "1").MustStart()
		if s := registering; s.Leader != -1 || s.LeaderEpoch != before.LeaderEpoch+1 ||
			s.ControllerEpoch != before.ControllerEpoch {
			t.Errorf("state went from %+v to %+v", before, s)
		}
		if registeringSingle.LeaderEpoch != single.LeaderEpoch {
			t.Errorf("the state of a partition with one replica went from %+v to %+v", single, registeringSingle)
		}
	})
}

// A start that ends before the ISR is changed must leave the next one the same evidence.
func TestFailedStartKeepsTheEvidence(t *testing.T) {
	for name, lose := range losses() {
		brokertest.Subtest(t, name, func(t testing.TB) {
			c := startCluster(t, 0, 1)
			c.killAll()
			lose(c, 0)
			session := c.ZooKeeper.Session()
			session.Intercept(func(call brokertest.Call) error {
				if call.Writes(meta.PartitionStatePath(topic, 0)) {
					return os.ErrDeadlineExceeded
				}
				return nil
			})
			if brokertest.NewMember(t, session, broker.Config{}, c.Dirs[0], "broker.id", "0").Start(t.Context()) == nil {
				t.Fatal("the broker has registered while it is in the ISR")
			}
			c.Start(0)
			if s := c.State(topic, 0); !slices.Equal(s.ISR, []int32{1}) {
				t.Fatalf("state is %+v", s)
			}
		})
	}
}

func TestNothingIsWrittenBesideALiveBrokerOfTheSameID(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 1, 2)
		before := c.State(topic, 0)
		session, waiting := c.ZooKeeper.Session(), make(chan struct{})
		var once sync.Once
		session.Intercept(func(call brokertest.Call) error {
			if call.Method == "Watch" && call.Path == meta.BrokerPath(1) {
				once.Do(func() { close(waiting) })
			}
			return nil
		})
		replacement := brokertest.NewMember(t, session, broker.Config{}, t.TempDir(), "broker.id", "1")
		started := make(chan error)
		go func() { started <- replacement.Start(t.Context()) }()
		<-waiting
		if s := c.State(topic, 0); s.LeaderEpoch != before.LeaderEpoch {
			t.Errorf("state went from %+v to %+v", before, s)
		}
		c.Brokers[1].Kill()
		brokertest.Must(t, <-started)
		waittest.For(t, func() bool {
			p := replacement.Partition(topic, 0)
			return p.Log != nil && p.Log.EndOffset() == 2
		})
	})
}

// The controller restarts from an older copy of its directory, which shows no loss, and is elected again. No controller
// has seen it gone.
func TestRestartedLeaderGivesWayToARegisteredReplica(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 0, 1, 2)
		c.blockWrites()
		c.Brokers[0].Kill()
		c.checkpoint(0, "recovery-point", "0")
		c.checkpoint(0, "replication", "0")
		c.flip(0, "second")
		c.StartWith(0, broker.Config{}, "auto.leader.rebalance.enable", "false")
		c.produce("third")
		c.wantRepaired("first", "second", "third")
	})
}

func TestOnlyALostLogIsAWarning(t *testing.T) {
	for name, lose := range map[string]func(c repairCluster) error{
		"nothing":       nil,
		"the disk":      func(c repairCluster) error { return os.RemoveAll(c.Dirs[2]) },
		"the partition": func(c repairCluster) error { return os.RemoveAll(c.dir(2)) },
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			c := startCluster(t, 1, 2)
			c.Brokers[2].Stop()
			c.Controller().Change(brokertest.ToolTopic("new", `"0":[1,2]`))
			if lose != nil {
				brokertest.Must(t, lose(c))
			}
			var logged kafkatest.LogBuffer
			warnings := slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelWarn})
			c.StartWith(2, broker.Config{Logger: slog.New(warnings)})
			c.WaitForISR("new", 0, 1, 2)
			warned := strings.Contains(logged.String(), "new-0") || strings.Contains(logged.String(), topic+"-0")
			if warned != (lose != nil) {
				t.Errorf("the warnings are:\n%s", logged.String())
			}
		})
	}
}
