package admin

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// CheckGroupDeletion refuses to delete the group that counts the replayed dead letters of one of the queues. They would
// show as failed again, although no replay repeats them.
func CheckGroupDeletion(queues []protocol.Queue, group string) error {
	for _, q := range queues {
		if group == protocol.ReplayGroup(q.Topic, q.Group) {
			return errorf(kerr.PolicyViolation, "group %.250q records which dead letters of queue %q have been "+
				"replayed, so it is deleted only with that queue; see %s",
				group, q.Topic, advice.Command("queue delete", advice.Operand(q.Topic)))
		}
	}
	return nil
}
