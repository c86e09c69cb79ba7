package readertest

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// MoveLeaders asks the controller to hand each partition of the load to its next replica. It is only an attempt: the
// controller may be away, or the replica out of sync. One goroutine at a time may call it.
func (l *Load) MoveLeaders() {
	c := l.operator
	defer c.close()
	if c.refresh(pick(c.random, l.options.Servers()...), false) != nil {
		return
	}
	controller := c.addressOf(c.layout.ControllerID)
	reorder, elect := kmsg.NewPtrAlterPartitionAssignmentsRequest(), kmsg.NewPtrElectLeadersRequest()
	elect.Version = 2
	for _, p := range partitions() {
		_, described := c.describe(p)
		// More replicas than that are a reassignment, which must not be made permanent.
		if controller == "" || len(described.Replicas) != int(l.options.Replicas) {
			return
		}
		next := slices.Index(described.Replicas, described.Leader) + 1
		order := slices.Concat(described.Replicas[next:], described.Replicas[:next])
		reorder.Topics = append(reorder.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{
			Topic:      p.topic,
			Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: p.index, Replicas: order}},
		})
		elect.Topics = append(elect.Topics, kmsg.ElectLeadersRequestTopic{Topic: p.topic, Partitions: []int32{p.index}})
	}
	if _, err := ask[kmsg.Response](c, controller, reorder, 0); err == nil {
		_, _ = ask[kmsg.Response](c, controller, elect, 0)
	}
}
