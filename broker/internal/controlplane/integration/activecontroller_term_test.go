package integration_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
)

// A new controller removes topics from the catalog for three reasons. Only a deletion takes the committed offsets.
func TestCommittedOffsetsGoOnlyWithADeletion(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir(), kafkatest.QuickGroups()...)
		c := b.Dial()
		c.FindCoordinator("g")
		want := map[string]int64{"gets-id": 5, "missing": 5, "deleted": -1}
		for name := range want {
			elsewhere := []controller.Partition{{Leader: 7, Replicas: []int32{7}, ISR: []int32{7}}}
			b.Apply(replica.UpdateOf(&controller.Topic{Name: name, Partitions: elsewhere}))
			kafkatest.WantCode(t, "commit", c.CommitOffset("g", name, 5), nil)
		}
		var removed []string
		b.Replicas().Observe(replica.Observer{TopicRemoved: func(topic *replica.Topic, deleted bool) {
			removed = append(removed, fmt.Sprint(topic.Name, " ", deleted))
		}})
		b.Change(brokertest.ToolTopic("gets-id", `"0":[7]`), brokertest.ToolTopic("deleted", `"0":[7]`))
		b.MarkForDeletion("deleted")
		b.Reelect()
		if !slices.Equal(removed, []string{"deleted true", "gets-id false", "missing false"}) {
			t.Errorf("observers heard of %q", removed)
		}
		// This write of the group follows any that removes its offsets.
		kafkatest.WantCode(t, "commit", c.CommitOffset("g", replica.OffsetsTopic, 1), nil)
		for name, offset := range want {
			if got := c.FetchOffset("g", name).Offset; got != offset {
				t.Errorf("topic %s has offset %d, want %d", name, got, offset)
			}
		}
	})
}

func TestNoDeletionBetweenElectionAndActivation(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		c := b.Dial()
		c.CreateTopic("a", 1)
		if _, err := b.Controller().Elect(t.Context()); err != nil {
			t.Fatal(err)
		}
		r := kafkatest.DeleteTopicsRequest("a")
		r.TimeoutMillis = 1 // it waits for the activation
		resp := kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 6, r)
		kafkatest.WantCode(t, "deletion", resp.Topics[0].ErrorCode, kerr.NotController)
	})
}

// No later request would correct it, since the new controller sends only what changes.
func TestReplacedControllerDoesNotUndoWhatItsSuccessorHasSent(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, _ := withNeighbour(t)
		here.Change(brokertest.ToolTopic("a", `"0":[7]`))
		here.Until("it is led", here.Shows("a", "7:0:0"))

		successor := here.Dial().AsController()
		successor.Epoch = here.Controller().Epoch() + 1
		here.Change(meta.SetOp(meta.ControllerEpochPath, fmt.Append(nil, successor.Epoch), meta.AnyVersion))
		state := kafkatest.PartitionState(0, brokertest.Neighbour, 5)
		kafkatest.WantCode(t, "tell", successor.UpdateMetadata(8, "a", here.Topic("a").ID, state), nil)

		_ = here.HandleEvent(meta.TopicPath("a")) // it may notice that it was replaced
		if got := here.Dial().TopicMetadata("a"); got != "7:5:0" {
			t.Errorf("the topic is %s, want 7:5:0", got)
		}
	})
}
