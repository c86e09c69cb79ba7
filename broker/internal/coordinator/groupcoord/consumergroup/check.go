package consumergroup

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/core/kafkaerr"
)

// MaxMembers is the most members of a group, even if group.consumer.max.size is higher.
const MaxMembers = 20_000

// The write of an event must fit in a segment of __consumer_offsets, which has 100 MiB by default. Otherwise it is
// taken back, and a group that repeats the event never gets past it.
const (
	// maxKeyBytes limits the group id and the member id, summed over the members. One event can write three records
	// for each, as when all time out together.
	maxKeyBytes = 8 << 20
	// maxValueBytes limits the values that one event writes in a downgrade, or for regular expressions.
	maxValueBytes = 32 << 20
)

// The member epochs of a request that have a meaning of their own.
const (
	joinEpoch        = 0
	leaveEpoch       = -1
	staticLeaveEpoch = -2 // the member means to come back
)

// unchangedTimeout is the rebalance timeout of a heartbeat that keeps the previous one.
const unchangedTimeout = -1

// CheckHeartbeat returns an error for a request that no group can accept. assignors is group.consumer.assignors.
// It parses the regular expression, so call it without a lock.
func CheckHeartbeat(r *kmsg.ConsumerGroupHeartbeatRequest, assignors []string) error {
	problem := cmp.Or(
		malformed(r),
		grouprecord.NameProblem("GroupId", r.Group),
		grouprecord.NameProblem("MemberId", r.MemberID),
		grouprecord.NameProblem("InstanceId", text(r.InstanceID)),
		grouprecord.NameProblem("RackId", text(r.RackID)),
		grouprecord.SubscriptionProblem(r.SubscribedTopicNames))
	if problem != "" {
		return kafkaerr.New(kerr.InvalidRequest, "%s", problem)
	}
	if r.ServerAssignor != nil && !slices.Contains(assignors, *r.ServerAssignor) {
		return kafkaerr.New(kerr.UnsupportedAssignor,
			"ServerAssignor %.255s is not supported. Supported assignors: %s.",
			*r.ServerAssignor, strings.Join(assignors, ", "))
	}
	return checkSyntax(text(r.SubscribedTopicRegex))
}

// malformed returns what is wrong with a request, in Kafka's words, or nothing.
func malformed(r *kmsg.ConsumerGroupHeartbeatRequest) string {
	blank := func(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }
	joining := r.MemberEpoch == joinEpoch
	switch {
	case (r.Version >= 1 || r.MemberEpoch > 0 || r.MemberEpoch == leaveEpoch) && blank(&r.MemberID):
		return "MemberId can't be empty."
	case blank(&r.Group):
		return "GroupId can't be empty."
	case blank(r.InstanceID):
		return "InstanceId can't be empty."
	case blank(r.RackID):
		return "RackId can't be empty."
	case joining && r.RebalanceTimeoutMillis == unchangedTimeout:
		return "RebalanceTimeoutMs must be provided in first request."
	case joining && (r.Topics == nil || len(r.Topics) > 0):
		return "TopicPartitions must be empty when (re-)joining."
	case joining && r.SubscribedTopicNames == nil && r.SubscribedTopicRegex == nil:
		return "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining."
	case r.MemberEpoch == staticLeaveEpoch && r.InstanceID == nil:
		return "InstanceId can't be null."
	case r.MemberEpoch < staticLeaveEpoch:
		return "MemberEpoch is invalid."
	}
	return ""
}

func (g *Group) maxSize() int { return min(int(g.env.Settings().MaxSize), MaxMembers) }

// checkRoom rejects a member that the group does not know yet if the group is full.
func (g *Group) checkRoom(id, instance string) error {
	if g.members[id] != nil {
		return nil
	}
	added := g.keySize(id)
	if replaced := g.static[instance]; replaced != nil {
		added -= g.keySize(replaced.id)
	} else if len(g.members) >= g.maxSize() {
		return kafkaerr.New(kerr.GroupMaxSizeReached,
			"The consumer group has reached its maximum capacity of %d members.", g.maxSize())
	}
	if added > 0 && g.keyBytes+added > maxKeyBytes {
		return kafkaerr.New(kerr.GroupMaxSizeReached, "The consumer group is full at %d members, because the group id "+
			"and the member id of all members may have %d bytes together. Use shorter ids.", len(g.members), maxKeyBytes)
	}
	return nil
}

// keySize returns what a member counts towards maxKeyBytes.
func (g *Group) keySize(memberID string) int { return len(g.id) + len(memberID) }

// find returns the member that a request names. The instance id decides, if there is one.
func (g *Group) find(id, instance string) (*member, error) {
	if instance == "" {
		if m := g.members[id]; m != nil {
			return m, nil
		}
		return nil, kafkaerr.New(kerr.UnknownMemberID, "Member %s is not a member of group %s.", id, g.id)
	}
	m := g.static[instance]
	switch {
	case m == nil:
		return nil, kafkaerr.New(kerr.UnknownMemberID, "Instance id %s is unknown.", instance)
	case m.id != id:
		return nil, kafkaerr.New(kerr.FencedInstanceID,
			"Static member %s with instance id %s was fenced by member %s.", id, instance, m.id)
	}
	return m, nil
}

// checkEpoch fences a member whose heartbeat has the wrong epoch.
func checkEpoch(m *member, epoch int32, o owned) error {
	relation := "smaller"
	switch c := &m.current; {
	case epoch == c.Epoch:
		return nil
	case epoch > c.Epoch:
		relation = "greater"
	case epoch == c.PreviousEpoch && o.within(c.Assigned):
		return nil // the response with the new epoch was lost
	}
	return kafkaerr.New(kerr.FencedMemberEpoch, "The consumer group member has a %s member epoch (%d) than the one "+
		"known by the group coordinator (%d). The member must abandon all its partitions and rejoin.",
		relation, epoch, m.current.Epoch)
}

// checkState fences a member whose state was written by a later version, unless it owns nothing.
func checkState(m *member, o owned) error {
	if m == nil || m.current.State != grouprecord.UnknownState || o != nil && len(o) == 0 {
		return nil
	}
	return kafkaerr.New(kerr.FencedMemberEpoch,
		"The consumer group member is in a unknown state. The member must abandon all its partitions and rejoin.")
}
