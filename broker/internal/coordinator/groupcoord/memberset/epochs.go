package memberset

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/core/kafkaerr"
)

// The member epochs of a heartbeat that have a meaning of their own.
const (
	JoinEpoch        = 0
	LeaveEpoch       = -1
	StaticLeaveEpoch = -2 // the member means to come back
)

// UnchangedTimeout is the rebalance timeout of a heartbeat that keeps the previous one.
const UnchangedTimeout = -1

// The first versions of OffsetCommit and TxnOffsetCommit whose senders know STALE_MEMBER_EPOCH.
const (
	CommitWithMemberEpoch    = 9
	TxnCommitWithMemberEpoch = 6
)

// WrongEpoch returns the error that fences a member whose heartbeat has the wrong epoch.
func (set *Set[M]) WrongEpoch(sent, known int32) error {
	relation := "smaller"
	if sent > known {
		relation = "greater"
	}
	return kafkaerr.New(kerr.FencedMemberEpoch, "The %s group member has a %s member epoch (%d) than the one known by "+
		"the group coordinator (%d). The member must abandon all its partitions and rejoin.",
		set.kind, relation, sent, known)
}

// AdmitsOutsider reports whether a commit is allowed although it does not come from a member.
func (set *Set[M]) AdmitsOutsider(c *group.Commit, transactional bool) bool {
	if c.Generation < 0 && set.Len() == 0 {
		return true // an admin, or a consumer that assigns its own partitions
	}
	// A producer need not know the consumer's group metadata.
	return transactional && c.Generation == -1 && c.MemberID == "" && c.InstanceID == nil
}
