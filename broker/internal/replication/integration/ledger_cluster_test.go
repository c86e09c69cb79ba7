package integration_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/health"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func produceValue(t testing.TB, b *brokertest.Broker, topic string, partition int32, value string) {
	t.Helper()
	records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("key", value, kafkatest.NowMillis()))
	if code := b.Dial().Produce(topic, partition, records).ErrorCode; code != 0 {
		t.Fatalf("producing %q: error %d", value, code)
	}
}

func wantValues(t testing.TB, b *brokertest.Broker, topic string, want ...string) {
	t.Helper()
	client := b.Dial()
	waittest.For(t, func() bool {
		return slices.Equal(kafkatest.Values(t, client.Fetch(topic, 0, 0, 0).RecordBatches, 0), want)
	})
}

// healthReport returns the health report, with a line for each problem.
func healthReport(b *brokertest.Broker) (report string) {
	for _, p := range brokertest.Part[*health.Checks](b).Problems() {
		report += p.Kind.Name + ": " + p.String() + "\n"
	}
	return report
}

func wantProblem(t testing.TB, b *brokertest.Broker, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(healthReport(b), text) {
			t.Fatalf("the health report lacks %q:\n%s", text, healthReport(b))
		}
	}
}

func wantHealthy(t testing.TB, b *brokertest.Broker) {
	t.Helper()
	if report := healthReport(b); report != "" {
		t.Fatalf("the broker is not healthy:\n%s", report)
	}
}

func strayOf(t testing.TB, logDir, partition string) string {
	t.Helper()
	dirs, err := filepath.Glob(filepath.Join(logDir, partition+".*-stray"))
	if err != nil || len(dirs) != 1 {
		t.Fatalf("the strays of %s are %q: %v", partition, dirs, err)
	}
	return dirs[0]
}

// moveIn follows docs/reference/damage.md to make a directory the log of the topic "recovered".
func moveIn(t testing.TB, dir string) {
	target := filepath.Join(filepath.Dir(dir), "recovered-0")
	segments, err := filepath.Glob(filepath.Join(dir, "*.log"))
	brokertest.Must(t, err)
	for _, segment := range segments {
		data, err := os.ReadFile(segment)
		brokertest.Must(t, err, os.WriteFile(filepath.Join(target, filepath.Base(segment)), data, 0o644))
	}
	brokertest.Must(t, os.RemoveAll(dir)) // as the choice delete does
}

// restoredCluster has two brokers and the topic t with the record "first".
type restoredCluster struct{ *brokertest.Cluster }

func startForRestore(t testing.TB, replicas ...int32) restoredCluster {
	c := restoredCluster{brokertest.NewCluster(t, 2, "controlled.shutdown.enable", "false").OnZooKeeper().StartAll()}
	c.CreateTopic("t", replicas)
	c.produce("first")
	return c
}

// produce also waits until the running replicas have noted the leader epoch.
func (c restoredCluster) produce(value string) {
	c.T.Helper()
	produceValue(c.T, c.Leader("t", 0), "t", 0, value)
	state := c.State("t", 0)
	for _, id := range state.ISR {
		waittest.For(c.T, func() bool {
			data, _ := os.ReadFile(filepath.Join(c.Dirs[id], "gregor-replicas.ledger"))
			return bytes.Contains(data, fmt.Appendf(nil, `"t-0":{"leader_epoch":%d,`, state.LeaderEpoch))
		})
	}
}

// backUp copies the persistent nodes. Their versions start again, as when the metadata is moved.
func (c restoredCluster) backUp() *brokertest.ZooKeeper {
	var ops []meta.Op
	for nodes := []string{"/"}; len(nodes) > 0; nodes = nodes[1:] {
		names, _ := c.ZooKeeper.Children(c.T.Context(), nodes[0]) // a notification may be gone
		for _, name := range names {
			node := path.Join(nodes[0], name)
			data, _, err := c.ZooKeeper.Get(c.T.Context(), node)
			if err == nil && node != meta.ControllerPath && nodes[0] != meta.BrokersPath && !strings.Contains(name, "_0") {
				ops, nodes = append(ops, meta.CreateOp(node, data, meta.Persistent)), append(nodes, node)
			}
		}
	}
	backup := brokertest.NewZooKeeper(c.T)
	brokertest.Must(c.T, backup.Multi(c.T.Context(), ops...))
	return backup
}

func (c restoredCluster) restore(backup *brokertest.ZooKeeper) {
	for _, b := range c.Running() {
		b.Stop()
	}
	c.ZooKeeper = backup
}

func (c restoredCluster) start(ids ...int32) {
	for _, id := range ids {
		c.Start(id)
	}
}

func (c restoredCluster) moveTo(id int32) {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: "t", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{id}}},
	}}
	kafkatest.Do[*kmsg.AlterPartitionAssignmentsResponse](c.Controller().Dial(), 0, req)
	waittest.For(c.T, func() bool {
		return slices.Equal(c.Leader("t", 0).Partition("t", 0).Leadership().Replicas, []int32{id})
	})
}

func TestMetadataFromBeforeAMove(t *testing.T) {
	for name, change := range map[string]func(restoredCluster){
		"leader epoch has caught up": func(c restoredCluster) {
			state := c.State("t", 0)
			state.LeaderEpoch = 50
			op := meta.SetOp(meta.PartitionStatePath("t", 0), state.Encode(), meta.AnyVersion)
			brokertest.Must(c.T, c.ZooKeeper.Multi(c.T.Context(), op))
		},
		"no ledger": func(c restoredCluster) {
			brokertest.Must(c.T, os.Remove(filepath.Join(c.Dirs[1], "gregor-replicas.ledger")))
		},
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			c := startForRestore(t, 0)
			backup := c.backUp()
			c.moveTo(1)
			c.produce("second")
			c.restore(backup)
			change(c)
			c.start(0, 1)
			stray := strayOf(t, c.Dirs[1], "t-0")
			c.Brokers[1].Stop()
			c.start(1)
			wantProblem(t, c.Brokers[1], "records_set_aside", stray)

			c.CreateTopic("recovered", []int32{1}, "retention.ms", "-1")
			c.Brokers[1].Stop()
			moveIn(t, stray)
			c.start(1)
			wantValues(t, c.Leader("recovered", 0), "recovered", "first", "second")
			wantHealthy(t, c.Brokers[1])
		})
	}
}

func TestMoveDuringAnAbsenceFreesTheDisk(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startForRestore(t, 0, 1)
		c.Brokers[1].Kill()
		c.WaitForISR("t", 0, 0)
		c.moveTo(0)
		c.Brokers[0].Stop() // the next controller does not know of the replica
		c.start(0, 1)
		waittest.For(t, func() bool {
			_, err := os.Stat(filepath.Join(c.Dirs[1], "t-0"))
			return os.IsNotExist(err)
		})
		wantHealthy(t, c.Brokers[1])
	})
}

func TestMetadataFromBeforeAnElection(t *testing.T) {
	failOver := func(t testing.TB) restoredCluster {
		c := startForRestore(t, 0, 1)
		backup := c.backUp()
		c.Brokers[0].Stop()
		c.WaitForISR("t", 0, 1)
		c.produce("second")
		c.Brokers[1].Kill()
		c.restore(backup)
		return c
	}
	brokertest.Subtest(t, "the newer replica starts first", func(t testing.TB) {
		c := failOver(t)
		c.start(1, 0)
		wantValues(t, c.WaitForISR("t", 0, 0, 1), "t", "first", "second")
		wantHealthy(t, c.Brokers[1])
	})
	brokertest.Subtest(t, "the older replica repeats a leader epoch", func(t testing.TB) {
		c := failOver(t)
		c.start(0)
		c.WaitForISR("t", 0, 0)
		c.produce("other")
		c.start(1)
		c.WaitForISR("t", 0, 0, 1)
		stray := strayOf(t, c.Dirs[1], "t-0")
		wantProblem(t, c.Brokers[1], stray)
		segment, err := os.ReadFile(filepath.Join(stray, "00000000000000000000.log"))
		if got := kafkatest.Values(t, segment, 0); !slices.Equal(got, []string{"first", "second"}) {
			t.Fatalf("the stray has %q: %v", got, err)
		}
		brokertest.Must(t, os.RemoveAll(stray))
		waittest.Until(t, func() error { return waittest.Equal(healthReport(c.Brokers[1]), "") })
	})
}

func TestEpochIsRepeatedWhileTheNewerReplicaIsInTheISR(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startForRestore(t, 0, 1)
		backup, state := c.backUp(), c.State("t", 0)
		c.Brokers[0].Kill()
		c.WaitForISR("t", 0, 1)
		c.produce("second")
		state.LeaderEpoch = c.State("t", 0).LeaderEpoch
		c.restore(backup)

		// Broker 0 leads under the same epoch, and writes a record that it cannot commit.
		op := meta.SetOp(meta.PartitionStatePath("t", 0), state.Encode(), meta.AnyVersion)
		other := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("key", "other", kafkatest.NowMillis()))
		binary.BigEndian.PutUint64(other, 1)
		binary.BigEndian.PutUint32(other[12:], uint32(state.LeaderEpoch))
		file := filepath.Join(c.Dirs[0], "t-0", "00000000000000000000.log")
		segment, err := os.ReadFile(file)
		brokertest.Must(t, err, os.WriteFile(file, append(segment, other...), 0o600), backup.Multi(t.Context(), op))

		c.start(1, 0)
		wantValues(t, c.WaitForISR("t", 0, 0, 1), "t", "first", "second")
		c.Brokers[1].Stop()
		wantValues(t, c.WaitForISR("t", 0, 0), "t", "first", "second")
	})
}

// The killed replica has not checkpointed that its last record was committed.
func TestNewerReplicaTakesOverAfterARestore(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startForRestore(t, 0, 1)
		backup := c.backUp()
		c.Brokers[1].Stop()
		c.WaitForISR("t", 0, 0)
		c.produce("second")
		c.start(1)
		c.WaitForISR("t", 0, 0, 1)
		c.Brokers[0].Stop()
		c.WaitForISR("t", 0, 1)
		c.produce("third")
		c.Brokers[1].Kill()
		c.restore(backup)
		c.start(0)
		c.WaitForISR("t", 0, 0)
		c.start(1)
		wantValues(t, c.WaitForISR("t", 0, 0, 1), "t", "first", "second", "third")
		wantHealthy(t, c.Brokers[1])
	})
}

func TestOldDeletionSparesTheNextTopicOfItsName(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startForRestore(t, 1)
		backup := c.backUp()
		brokertest.Must(t, backup.Multi(t.Context(), meta.CreateOp(meta.DeleteTopicPath("t"), nil, meta.Persistent)))
		c.Brokers[0].MarkForDeletion("t")
		waittest.For(t, func() bool { return !c.Brokers[0].Exists(meta.DeleteTopicPath("t")) })
		c.CreateTopic("t", []int32{1})
		c.produce("second")
		c.restore(backup)
		c.start(1, 0)
		wantProblem(t, c.Brokers[1], strayOf(t, c.Dirs[1], "t-0"))
	})
}

func TestConfigurationNodeThatGoesBack(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startForRestore(t, 0)
		c.Brokers[0].Dial().SetTopicConfig("t", "retention.ms", "-1")
		c.Brokers[0].Dial().SetTopicConfig("t", "retention.ms", "9000000000")
		c.restore(c.backUp())
		c.start(0)
		b := c.Brokers[0]
		b.Dial().SetTopicConfig("t", "retention.ms", "8000000000")
		wantHealthy(t, b) // lower versions with the same keys have lost nothing

		b.Change(meta.DeleteOp(meta.TopicConfigPath("t"), meta.AnyVersion), brokertest.ConfigNotification("topics/t"))
		waittest.Until(t, func() error { return waittest.Equal(len(b.Topic("t").Overrides()), 0) })
		wantProblem(t, b, "retention_held", "gregor topic alter t -c retention.ms=8000000000")
	})
}

func TestRestoreUnderARunningBroker(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startForRestore(t, 1)
		c.Brokers[0].Change(meta.SetOp("/gregor/ledger/1", []byte("0"), meta.AnyVersion))
		c.CreateTopic("next", []int32{1})
		waittest.For(t, func() bool { return strings.Contains(healthReport(c.Brokers[1]), "old_metadata") })
		c.Brokers[1].Stop()
		c.start(1)
		wantHealthy(t, c.Brokers[1])
		wantValues(t, c.Leader("t", 0), "t", "first")
	})
}

func TestForgottenTopicIsCreatedAgainInACluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startForRestore(t, 0, 1)
		backup := c.backUp()
		c.CreateTopic("new", []int32{1})
		produceValue(t, c.Leader("new", 0), "new", 0, "kept")
		waittest.For(t, func() bool {
			data, _ := os.ReadFile(filepath.Join(c.Dirs[1], "gregor-replicas.ledger"))
			return bytes.Contains(data, []byte("new-0"))
		})
		c.restore(backup)
		c.start(0, 1)
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "new", NumPartitions: 1, ReplicationFactor: 2}}
		kafkatest.Do[*kmsg.CreateTopicsResponse](c.Controller().Dial(), 5, req)
		waittest.For(t, func() bool { return c.Brokers[1].Replicas().Catalog().ByName("new") != nil })
		wantProblem(t, c.Brokers[1], filepath.Join(c.Dirs[1], "new-0"))
		c.Brokers[1].Stop()
		c.start(1)
		wantProblem(t, c.Brokers[1], strayOf(t, c.Dirs[1], "new-0"))
	})
}
