package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

func TestDeleteTopicsWithoutIDs(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartControlled(t, broker.Config{}, t.TempDir())
		names := []string{"a", "b"}
		for _, name := range names {
			b.Change(brokertest.ToolTopic(name, `"0":[0]`))
			kafkatest.WantCode(t, "LeaderAndIsr", b.Dial().AsController().LeaderAndISR(4, name, [16]byte{}, kafkatest.SoleReplica(0, 0, 0)), nil)
		}
		resp := kafkatest.Do[*kmsg.DeleteTopicsResponse](b.Dial(), 6, kafkatest.DeleteTopicsRequest("a", "b"))
		if len(resp.Topics) != len(names) {
			t.Fatalf("%d results for %v", len(resp.Topics), names)
		}
		for i, name := range names {
			if got := resp.Topics[i]; kafkatest.Text(got.Topic) != name || got.ErrorCode != 0 || b.Topic(name) != nil {
				t.Errorf("%s is not deleted: result for %s with error %d", name, kafkatest.Text(got.Topic), got.ErrorCode)
			}
		}
	})
}

// Clients learn a new id from the metadata of other brokers, and then use it here.
func TestTopicIsFoundByIDAssignedLater(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartControlled(t, broker.Config{}, t.TempDir())
		o, id := b.Dial().AsController(), [16]byte{1}
		fetch := func() int16 {
			r := kafkatest.FetchRequest("", 0, 0, 0)
			r.Topics[0].TopicID = id
			return kafkatest.Do[*kmsg.FetchResponse](o.Client, 13, r).Topics[0].Partitions[0].ErrorCode
		}
		kafkatest.WantCode(t, "LeaderAndIsr without id", o.LeaderAndISR(4, "a", [16]byte{}, kafkatest.SoleReplica(0, 0, 0)), nil)
		kafkatest.WantCode(t, "LeaderAndIsr with id", o.LeaderAndISR(5, "a", id, kafkatest.SoleReplica(0, 0, 0)), nil)
		kafkatest.WantCode(t, "fetch", fetch(), nil)
		kafkatest.WantCode(t, "deletion", o.UpdateMetadata(7, "a", id, kafkatest.PartitionState(0, kafkatest.LeaderDeleting, 0)), nil)
		kafkatest.WantCode(t, "fetch after the deletion", fetch(), kerr.UnknownTopicID)
	})
}
