package integration_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// TestOneMakesTheTopic: many clients look for a coordinator whose topic the controller does not make. One request is
// under way for all, and they are told when it has failed; when the client that it is for leaves, it is made for
// another.
func TestOneMakesTheTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		slowFailure := func(ctx context.Context, _ controller.NewTopic) error {
			asked++
			select {
			case <-time.After(10 * time.Second):
				return kerr.CoordinatorNotAvailable
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		conf := coordinator.Config{Catalog: replica.NewCatalog(), CreateTopic: slowFailure}
		runtime := groupcoord.New(groupcoord.Config{Config: conf, Settings: new(config.Server)})
		began := time.Now()
		first, leave := context.WithCancel(t.Context())
		gone := make(chan error)
		go func() { gone <- runtime.EnsureTopic(first) }()
		synctest.Wait()
		told := make(chan error)
		const clients = 20
		for range clients {
			go func() { told <- runtime.EnsureTopic(t.Context()) }()
		}
		synctest.Wait()
		if asked != 1 {
			t.Errorf("asked %d times", asked)
		}
		time.Sleep(4 * time.Second)
		leave()
		if err := <-gone; !errors.Is(err, context.Canceled) {
			t.Errorf("who left is told %v", err)
		}
		for range clients {
			if err := <-told; kafkaerr.Of(err) != kerr.CoordinatorNotAvailable {
				t.Errorf("told %v", err)
			}
		}
		if took := time.Since(began); took > 15*time.Second || asked != 2 {
			t.Errorf("asked %d times in %v", asked, took)
		}
	})
}

// TestPartitionForKey: as Java hashes strings.
func TestPartitionForKey(t *testing.T) {
	for _, tc := range []struct {
		key  string
		want int
	}{
		{"", 0}, {"a", 97 % 50}, {"kg", 20}, {"my-group", 12}, {"polygenelubricants", 0}, // whose hash is the smallest int
		{"grüße", partitionByUnits('g', 'r', 0xfc, 0xdf, 'e')}, {"😀", partitionByUnits(0xd83d, 0xde00)},
	} {
		if got := coordinator.PartitionForKey(tc.key, 50); got != tc.want {
			t.Errorf("%q is in partition %d, want %d", tc.key, got, tc.want)
		}
	}
}

func partitionByUnits(units ...int32) int {
	h := int32(0)
	for _, u := range units {
		h = 31*h + u
	}
	return int(max(h, -h)) % 50
}

// TestOffsetsTopicFromElsewhere: another controller made the topic and told this broker of the one partition that it
// leads.
func TestOffsetsTopicFromElsewhere(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir(), kafkatest.QuickGroups()...)
		c := b.Dial()
		c.AutoCreate("t")
		made, err := b.Planner().CreateTopics(t.Context(), []controller.NewTopic{b.Groups().Definition()}, false)
		if err != nil || made[0].Err != nil {
			t.Fatal(err, made)
		}
		pl := replica.UpdateOf(&made[0].Topic)
		for n, p := range pl.Partitions {
			if n != 1 {
				p.Leader, p.Replicas, p.ISR = brokertest.Neighbour, []int32{brokertest.Neighbour}, []int32{brokertest.Neighbour}
				pl.Partitions[n] = p
			}
		}
		// First only its own partition, which is less than the topic has.
		b.Apply(replica.Update{Name: pl.Name, ID: pl.ID, Partitions: map[int32]replica.PartitionUpdate{1: pl.Partitions[1]}, Lead: true})
		here, there := keyIn(1, 4), keyIn(3, 4)
		waittest.For(t, func() bool { return b.Groups().At(here) != nil })
		b.AwaitCoordinators()
		if got := c.CommitOffset(here, "t", 3); got != 0 {
			t.Errorf("commit: error %d", got)
		}
		if got := c.CommitOffset(there, "t", 3); got != kerr.NotCoordinator.Code {
			t.Errorf("commit of a group that lives elsewhere: error %d", got)
		}
		if _, _, code := c.Coordinator(4, coordinator.GroupKey, there); code != kerr.CoordinatorNotAvailable.Code {
			t.Errorf("coordinator that is not known: error %d", code)
		}
		b.AddNeighbour()
		b.Apply(pl)
		if node, _, code := c.Coordinator(4, coordinator.GroupKey, there); node != brokertest.Neighbour || code != 0 {
			t.Errorf("coordinator is %d, error %d", node, code)
		}
		if node, _, code := c.Coordinator(4, coordinator.GroupKey, here); node != b.NodeID() || code != 0 {
			t.Errorf("coordinator is %d, error %d", node, code)
		}
		// The partition of "there" moves here: its replica is opened then.
		moved := pl.Partitions[3]
		moved.Leader, moved.Replicas, moved.ISR, moved.LeaderEpoch = b.NodeID(), []int32{b.NodeID()}, []int32{b.NodeID()}, 1
		b.Apply(replica.Update{Name: pl.Name, ID: pl.ID, Partitions: map[int32]replica.PartitionUpdate{3: moved}, Lead: true})
		b.AwaitCoordinators()
		if got := c.CommitOffset(there, "t", 4); got != 0 {
			t.Errorf("commit of the group that moved here: error %d", got)
		}
		if got := c.FetchOffset(here, "t").Offset; got != 3 {
			t.Errorf("offset is %d", got)
		}
	})
}

// keyIn finds a key that hashes to a partition.
func keyIn(partition, partitions int) string {
	for i := 0; ; i++ {
		if key := fmt.Sprint("key", i); coordinator.PartitionForKey(key, partitions) == partition {
			return key
		}
	}
}

// TestOffsetsTopicMadeByHand: who made it for somebody else coordinates its groups, though nobody looked for a
// coordinator here.
func TestOffsetsTopicMadeByHand(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir(), kafkatest.QuickGroups()...)
		c := b.Dial()
		c.AutoCreate("t")
		r := kafkatest.CreateTopicsRequest(kafkatest.NewTopic(replica.OffsetsTopic, 4, 1, "cleanup.policy", "compact"))
		if got := kafkatest.Do[*kmsg.CreateTopicsResponse](c, 5, r).Topics[0].ErrorCode; got != 0 {
			t.Fatalf("create: error %d", got)
		}
		if got := c.CommitOffset("a", "t", 1); got != 0 {
			t.Errorf("commit: error %d", got)
		}
	})
}

// TestOffsetsTopicDeleted: the groups are gone with it, parked members are told, and it comes again.
func TestOffsetsTopicDeleted(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartGroups(t, t.TempDir())
		c.AutoCreate("t")
		j := c.Member("g")
		c.CommitOffset("g", "t", 5)
		again, parked := b.Dial(), kafkatest.JoinRequest("g", "")
		parked.SetVersion(3)
		again.Send(parked)
		waittest.Until(t, func() error { return waittest.Equal(len(c.DescribeGroup("g", 0).Members), 2) })
		// Clients are refused, but the controller of Apache Kafka deletes it.
		brokertest.Must(t, brokertest.Part[*topics.Admin](b).Delete(t.Context(), b.Topic(replica.OffsetsTopic)))
		if got := again.Receive(parked, again.CorrelationID).(*kmsg.JoinGroupResponse).ErrorCode; got != kerr.NotCoordinator.Code {
			t.Errorf("parked join: error %d", got)
		}
		h := kmsg.NewPtrHeartbeatRequest()
		h.Group, h.Generation, h.MemberID = "g", j.Generation, j.MemberID
		if got := kafkatest.Do[*kmsg.HeartbeatResponse](c, 4, h).ErrorCode; got != kerr.NotCoordinator.Code {
			t.Errorf("heartbeat: error %d", got)
		}
		c.FindCoordinator("g")
		if got := kafkatest.Do[*kmsg.HeartbeatResponse](c, 4, h).ErrorCode; got != kerr.UnknownMemberID.Code {
			t.Errorf("heartbeat: error %d", got)
		}
		if got := c.FetchOffset("g", "t"); got.Offset != -1 || got.ErrorCode != 0 {
			t.Errorf("offset: %+v", got)
		}
		if got := c.Produce("t", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))); got.ErrorCode != 0 {
			t.Errorf("produce: error %d", got.ErrorCode)
		}
	})
}
