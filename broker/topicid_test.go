package broker

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/kafkatest"
)

func TestDeleteTopicsWithoutIDs(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	names := []string{"a", "b"}
	for _, name := range names {
		b.change(madeByTool(name, `"0":[0]`))
		wantCode(t, "LeaderAndIsr", b.boss().lead(4, name, [16]byte{}, alone(0, 0, 0)), nil)
	}
	resp := kafkatest.Do[*kmsg.DeleteTopicsResponse](b.dial(), 6, kafkatest.DeleteTopicsRequest("a", "b"))
	if len(resp.Topics) != len(names) {
		t.Fatalf("%d results for %v", len(resp.Topics), names)
	}
	for i, name := range names {
		if got := resp.Topics[i]; kafkatest.Text(got.Topic) != name || got.ErrorCode != 0 || b.catalog.ByName(name) != nil {
			t.Errorf("%s is not deleted: result for %s with error %d", name, kafkatest.Text(got.Topic), got.ErrorCode)
		}
	}
}

// Clients learn a new id from the metadata of other brokers, and then use it here.
func TestTopicIsFoundByIDAssignedLater(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	o, id := b.boss(), [16]byte{1}
	fetch := func() int16 {
		r := kafkatest.FetchRequest("", 0, 0, 0)
		r.Topics[0].TopicID = id
		return kafkatest.Do[*kmsg.FetchResponse](o.Client, 13, r).Topics[0].Partitions[0].ErrorCode
	}
	wantCode(t, "LeaderAndIsr without id", o.lead(4, "a", [16]byte{}, alone(0, 0, 0)), nil)
	wantCode(t, "LeaderAndIsr with id", o.lead(5, "a", id, alone(0, 0, 0)), nil)
	wantCode(t, "fetch", fetch(), nil)
	wantCode(t, "deletion", o.tell(7, "a", id, toldOf(0, leaderDeleting, 0)), nil)
	wantCode(t, "fetch after the deletion", fetch(), kerr.UnknownTopicID)
}
