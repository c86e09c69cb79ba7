package inventory

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/term/terminal"
)

func TestOfflinePartition(t *testing.T) {
	detail := kadm.TopicDetail{Topic: GroupLog, Partitions: kadm.PartitionDetails{
		0: {Topic: GroupLog, Partition: 0, Leader: 1, Replicas: []int32{1}},
		1: {Topic: GroupLog, Partition: 1, Leader: -1, Replicas: []int32{2}},
	}}
	if err := checkLeaders(detail); err == nil || !strings.Contains(err.Error(), "brokers [2]") {
		t.Errorf("got %v, want the broker to start", err)
	}
	offsets := kadm.ListedOffsets{GroupLog: {0: {Offset: 5}, 1: {Err: kerr.LeaderNotAvailable}}}
	topic := figures{starts: offsets, ends: offsets}.topic(detail)
	if topic.Partitions[0].End == nil || topic.Partitions[1].End != nil || topic.Records != nil {
		t.Errorf("got %+v, want offsets for partition 0 only, and no total", topic)
	}
}

func TestFailedLogIsReported(t *testing.T) {
	topic := figures{}.topic(kadm.TopicDetail{Partitions: kadm.PartitionDetails{
		0: {Topic: "orders", Partition: 0, Leader: 1, OfflineReplicas: []int32{2}},
		1: {Topic: "orders", Partition: 1, Leader: 1, OfflineReplicas: []int32{1}},
	}})
	var stderr strings.Builder
	warnOfFailedLogs(&admin.Session{Streams: terminal.Streams{Err: &stderr}}, []Topic{topic})
	if got := stderr.String(); !strings.Contains(got, "1 partition ") || !strings.Contains(got, "orders-1") {
		t.Errorf("got %q, want a warning about orders-1 only", got)
	}
}

func TestReplicasBeingAddedDoNotRaiseTheReplicationFactor(t *testing.T) {
	moving := kadm.TopicDetail{Topic: "orders", Partitions: kadm.PartitionDetails{
		0: {Replicas: []int32{1, 3, 2}, ISR: []int32{1, 2}},
	}}
	if set := maybeMoving(kadm.TopicDetails{"orders": moving}); !set.Lookup("orders", 0) {
		t.Errorf("the controller is asked about %v", set)
	}
	f := figures{moves: kadm.ListPartitionReassignmentsResponses{"orders": {0: {AddingReplicas: []int32{3}}}}}
	if got := f.topic(moving).ReplicationFactor; got != 2 {
		t.Errorf("replication factor %d, want 2", got)
	}
}
