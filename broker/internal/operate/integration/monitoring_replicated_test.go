package integration_test

import (
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

const replicatedPath = "/health/replicated"

func awaitReplicated(t testing.TB, b *brokertest.Broker, want string) {
	t.Helper()
	var got string
	defer func() {
		if t.Failed() {
			t.Logf("waited for %q, and last got %q", want, got)
		}
	}()
	waittest.For(t, func() bool {
		got = get(t, b.MetricsAddr(), replicatedPath)
		if strings.HasPrefix(want, "503") && strings.HasPrefix(got, "200") {
			t.Fatal("the check has passed")
		}
		return strings.HasPrefix(got, want)
	})
}

// hang makes the calls that rule selects wait until resume is called.
func hang(faults *faultfs.FS, rule faultfs.Rule) (resume func()) {
	gate := make(chan struct{})
	rule.Block = gate
	faults.Add(rule)
	return sync.OnceFunc(func() { close(gate) })
}

func TestEmptyNodeIsNotReplicatedUntilItHasCopied(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.StartCluster(t, 3, listenerKey, anyPort)
		q.CreateTopic("a", []int32{0, 1, 2})
		q.WaitForISR("a", 0, 0, 1, 2).Dial().Produce("a", 0, twoRecords(t))
		for _, b := range q.Brokers {
			awaitReplicated(t, b, "200 replicated")
		}

		q.Brokers[2].Stop()
		faults := faultfs.New(vfs.OS())
		resume := hang(faults, faultfs.Rule{Kind: faultfs.Write, Path: "/a-0/00000000000000000000.log"})
		defer resume()
		q.Dirs[2], q.Configs[2].FS = t.TempDir(), faults
		q.Start(2)
		empty := q.Brokers[2]
		awaitReplicated(t, empty, "503 replicas are catching up (partitions: 1, first: a-0)")
		awaitReplicated(t, q.Brokers[0], "200 replicated")

		resume()
		awaitReplicated(t, empty, "200 replicated")
		if end := empty.Partition("a", 0).Log.DurableEnd(); end != 2 {
			t.Errorf("the check passes with %d of 2 records", end)
		}
		expect(t, scrape(t, empty), map[string]float64{"gregor_quorum_voters": 3, "gregor_quorum_observers": 0})
	})
}

// What a broker has read at its start shows it in the ISR, which it then leaves before it registers.
func TestNotReplicatedUntilTheControllerHasSpoken(t *testing.T) {
	t.Parallel()
	zk := brokertest.NewZooKeeper(t)
	controller := brokertest.StartPausedOn(t, zk.Session(), broker.Config{}, t.TempDir())
	start := func() *brokertest.Broker {
		return brokertest.NewMember(t, zk.Session(), broker.Config{}, t.TempDir(), "broker.id", "1",
			"controlled.shutdown.enable", "false", listenerKey, anyPort).MustStart()
	}
	b := start()
	controller.Until("it knows the broker", func() bool { return controller.Cluster().Snapshot().IsLive(1) })
	controller.Change(brokertest.ToolTopic("a", `"0":[0,1]`))
	passes := func() bool {
		return b.Partition("a", 0) != nil && get(t, b.MetricsAddr(), replicatedPath) == "200 replicated\n"
	}
	controller.Until("the broker is in sync", passes)

	b.Kill()
	b = start()
	awaitReplicated(t, b, "503 waiting for the controller to send the state of a-0")
	controller.Until("the broker is in sync again", passes)
}

func TestPartitionWithoutLeaderHoldsOnlyAnEmptiedBroker(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 3, listenerKey, anyPort).OnZooKeeper().StartAll()
		c.CreateTopic("a", []int32{1, 2})
		c.Brokers[2].Stop()
		last := c.WaitForISR("a", 0, 1)
		last.Dial().Produce("a", 0, twoRecords(t))
		last.Stop()
		waittest.For(t, func() bool { return c.State("a", 0).Leader < 0 })

		awaitReplicated(t, c.Brokers[0], "200 replicated")
		awaitReplicated(t, c.StartWith(2, broker.Config{}), "200 replicated\nwarning: replicas are not in sync, and have no leader")

		c.Brokers[2].Stop()
		c.Dirs[2] = t.TempDir()
		awaitReplicated(t, c.StartWith(2, broker.Config{}), "503 replicas had no log at the start")
		c.Start(1)
		awaitReplicated(t, c.Brokers[2], "200 replicated")
	})
}

func TestAddedReplicaLeavesBrokerReplicated(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, listenerKey, anyPort).OnZooKeeper()
		faults := faultfs.New(vfs.OS())
		client, b := c.StartWith(0, broker.Config{}).Dial(), c.StartWith(1, broker.Config{FS: faults})
		c.CreateTopic("a", []int32{0})
		client.Produce("a", 0, twoRecords(t))
		defer hang(faults, faultfs.Rule{Kind: faultfs.Write, Path: "*.log"})()

		move := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		move.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
			Topic: "a", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{0, 1}}},
		}}
		kafkatest.Do[*kmsg.AlterPartitionAssignmentsResponse](client, 0, move)
		awaitReplicated(t, b, "200 replicated\nwarning: a reassignment is adding replicas (partitions: 1, first: a-0)")
	})
}

// A restart does not cure a hung disk, so the broker stays live.
func TestHealthChecksAnswerWhileTheDiskHangs(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.NewCluster(t, 3, listenerKey, anyPort)
		faults := faultfs.New(vfs.OS())
		q.Configs[0].FS, q.Settings[0] = faults, []string{"gregor.disk.stall.timeout.ms", "1500"}
		q.StartAll()
		q.CreateTopic("a", []int32{0, 1, 2})
		b := q.Brokers[0]
		awaitReplicated(t, b, "200 replicated")

		client := q.Leader("a", 0).Dial()
		defer hang(faults, faultfs.Rule{})()
		produce := kafkatest.ProduceRequest("a", 0, -1, twoRecords(t))
		produce.Version = 9
		client.Send(produce)
		waittest.For(t, func() bool {
			if got := get(t, b.MetricsAddr(), "/health/live"); got != "200 live\n" {
				t.Fatalf("/health/live: %q", got)
			}
			noticed := true
			for _, path := range []string{"/health/ready", replicatedPath} {
				got := get(t, b.MetricsAddr(), path)
				if !strings.HasPrefix(got, "200 ") && !strings.HasPrefix(got, "503 ") {
					t.Fatalf("%s: %q", path, got)
				}
				noticed = noticed && strings.HasPrefix(got, "503 broker 0 cannot store records")
			}
			return noticed
		})
	})
}
