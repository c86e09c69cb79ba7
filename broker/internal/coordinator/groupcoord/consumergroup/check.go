package consumergroup

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
	"gregor/broker/internal/core/kafkaerr"
)

// maxValueBytes limits the values that one event writes in a downgrade, or for regular expressions. The write must fit
// in a segment of __consumer_offsets, which has 100 MiB by default. Otherwise it is taken back, and a group that
// repeats the event never gets past it.
const maxValueBytes = 32 << 20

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
	joining := r.MemberEpoch == memberset.JoinEpoch
	switch {
	case (r.Version >= 1 || r.MemberEpoch > 0 || r.MemberEpoch == memberset.LeaveEpoch) && blank(&r.MemberID):
		return "MemberId can't be empty."
	case blank(&r.Group):
		return "GroupId can't be empty."
	case blank(r.InstanceID):
		return "InstanceId can't be empty."
	case blank(r.RackID):
		return "RackId can't be empty."
	case joining && r.RebalanceTimeoutMillis == memberset.UnchangedTimeout:
		return "RebalanceTimeoutMs must be provided in first request."
	case joining && (r.Topics == nil || len(r.Topics) > 0):
		return "TopicPartitions must be empty when (re-)joining."
	case joining && r.SubscribedTopicNames == nil && r.SubscribedTopicRegex == nil:
		return "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining."
	case r.MemberEpoch == memberset.StaticLeaveEpoch && r.InstanceID == nil:
		return "InstanceId can't be null."
	case r.MemberEpoch < memberset.StaticLeaveEpoch:
		return "MemberEpoch is invalid."
	}
	return ""
}

func (g *Group) maxSize() int { return min(int(g.env.Settings().MaxSize), memberset.MaxMembers) }

// checkEpoch fences a member whose heartbeat has the wrong epoch.
func (g *Group) checkEpoch(m *member, epoch int32, o owned) error {
	switch c := &m.current; {
	case epoch == c.Epoch:
		return nil
	case epoch < c.Epoch && epoch == c.PreviousEpoch && o.within(c.Assigned):
		return nil // the response with the new epoch was lost
	}
	return g.members.WrongEpoch(epoch, m.current.Epoch)
}

// checkState fences a member whose state was written by a later version, unless it owns nothing.
func checkState(m *member, o owned) error {
	if m == nil || m.current.State != grouprecord.UnknownState || o != nil && len(o) == 0 {
		return nil
	}
	return kafkaerr.New(kerr.FencedMemberEpoch,
		"The consumer group member is in a unknown state. The member must abandon all its partitions and rejoin.")
}
