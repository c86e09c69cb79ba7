package streamsgroup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
	"gregor/broker/internal/coordinator/groupcoord/task"
	"gregor/broker/internal/coordinator/groupcoord/topology"
	"gregor/broker/internal/core/kafkaerr"
)

const (
	maxHostBytes = 255 // every member is told the endpoints of all
	maxTags      = 100
	maxTagBytes  = grouprecord.MaxNameLength // for all tags of a member
)

// Request is a StreamsGroupHeartbeat that has passed CheckHeartbeat.
type Request struct {
	*kmsg.StreamsGroupHeartbeatRequest
	// Joining is the topology of a join, and otherwise nil.
	Joining *topology.Topology

	// Each of these is nil if the request does not say.
	owned               *task.Assignment
	tags                []grouprecord.KeyValue // sorted by key
	offsets, endOffsets *offsetReport
}

// CheckHeartbeat returns an error for a request that no group can accept. It does the work that grows with the size of
// the request, so call it without a lock.
func CheckHeartbeat(sent *kmsg.StreamsGroupHeartbeatRequest) (*Request, error) {
	if problem := cmp.Or(malformed(sent), oversized(sent)); problem != "" {
		return nil, kafkaerr.New(kerr.InvalidRequest, "%s", problem)
	}
	r := &Request{StreamsGroupHeartbeatRequest: sent, Joining: topology.FromRequest(sent.Topology), tags: tagsOf(sent)}
	if r.Joining != nil {
		if p := r.Joining.Validate(); p != nil {
			return nil, kafkaerr.New(kerr.TypedErrorForCode(p.Code), "%s", p.Message)
		}
	}
	if r.ActiveTasks != nil {
		r.owned = &task.Assignment{
			Active: taskSet(r.ActiveTasks), Standby: taskSet(r.StandbyTasks), Warmup: taskSet(r.WarmupTasks),
		}
	}
	var err error
	if r.offsets, err = newOffsetReport(r.TaskOffsets); err != nil {
		return nil, err
	}
	if r.endOffsets, err = newOffsetReport(r.TaskEndOffsets); err != nil {
		return nil, err
	}
	return r, nil
}

// malformed returns what is wrong with a request, in Kafka's words, or nothing.
func malformed(r *kmsg.StreamsGroupHeartbeatRequest) string {
	names := [...]string{"MemberId", "GroupId", "InstanceId", "RackId"}
	for i, value := range [...]*string{&r.MemberID, &r.Group, r.InstanceID, r.RackID} {
		if value != nil && strings.TrimSpace(*value) == "" {
			return names[i] + " can't be empty."
		}
		if problem := grouprecord.NameProblem(names[i], valueOf(value)); problem != "" {
			return problem
		}
	}
	switch {
	case r.MemberEpoch == memberset.JoinEpoch:
		return malformedJoin(r)
	case r.MemberEpoch == memberset.StaticLeaveEpoch && r.InstanceID == nil:
		return "InstanceId can't be null."
	case r.MemberEpoch < memberset.StaticLeaveEpoch:
		return fmt.Sprintf("MemberEpoch is %d, but must be greater than or equal to -2.", r.MemberEpoch)
	case (r.ActiveTasks == nil) != (r.StandbyTasks == nil), (r.ActiveTasks == nil) != (r.WarmupTasks == nil):
		return "If one task-type is non-null, all must be non-null."
	case r.Topology != nil:
		return "Topology can only be provided when (re-)joining."
	}
	return ""
}

func malformedJoin(r *kmsg.StreamsGroupHeartbeatRequest) string {
	if r.RebalanceTimeoutMillis == memberset.UnchangedTimeout {
		return "RebalanceTimeoutMs must be provided in first request."
	}
	for i, list := range taskLists(r) {
		if list == nil || len(list) > 0 {
			return [...]string{"ActiveTasks", "StandbyTasks", "WarmupTasks"}[i] + " must be empty when (re-)joining."
		}
	}
	if r.Topology == nil {
		return "Topology must be non-null when (re-)joining."
	}
	return ""
}

// oversized returns which limit a request exceeds, or nothing.
func oversized(r *kmsg.StreamsGroupHeartbeatRequest) string {
	tagBytes, tasks := 0, max(len(r.TaskOffsets), len(r.TaskEndOffsets))
	for _, tag := range r.ClientTags {
		tagBytes += len(tag.Key) + len(tag.Value)
	}
	for _, list := range taskLists(r) {
		n := 0
		for _, t := range list {
			n += max(len(t.Partitions), 1)
		}
		tasks = max(tasks, n)
	}
	switch host := valueOf(r.UserEndpoint).Host; {
	case tasks > topology.MaxTasks:
		return fmt.Sprintf("A list of the request has %d tasks. Use at most %d.", tasks, topology.MaxTasks)
	case len(r.ClientTags) > maxTags || tagBytes > maxTagBytes:
		return fmt.Sprintf("ClientTags has %d tags of %d bytes together. Use at most %d tags and %d bytes.",
			len(r.ClientTags), tagBytes, maxTags, maxTagBytes)
	case len(host) > maxHostBytes:
		return fmt.Sprintf("The host of UserEndpoint has %d bytes. Use at most %d.", len(host), maxHostBytes)
	}
	return grouprecord.NameProblem("ProcessId", valueOf(r.ProcessID))
}

func taskLists(r *kmsg.StreamsGroupHeartbeatRequest) [3][]kmsg.TaskIDs {
	return [...][]kmsg.TaskIDs{r.ActiveTasks, r.StandbyTasks, r.WarmupTasks}
}

func taskSet(list []kmsg.TaskIDs) task.Set {
	set := make([]task.Partitions, len(list))
	for i, t := range list {
		set[i] = task.Partitions{Subtopology: t.SubtopologyID, Partitions: t.Partitions}
	}
	return task.NewSet(set)
}

// taskList returns a set for a response. It is never null, which would mean that nothing has changed.
func taskList(set task.Set) []kmsg.TaskIDs {
	list := make([]kmsg.TaskIDs, len(set))
	for i, t := range set {
		list[i].SubtopologyID, list[i].Partitions = t.Subtopology, t.Partitions
	}
	return list
}

func tagsOf(r *kmsg.StreamsGroupHeartbeatRequest) []grouprecord.KeyValue {
	if r.ClientTags == nil {
		return nil
	}
	tags := make([]grouprecord.KeyValue, len(r.ClientTags))
	for i, tag := range r.ClientTags {
		tags[i] = grouprecord.KeyValue{Key: strings.Clone(tag.Key), Value: strings.Clone(tag.Value)}
	}
	return sortByKey(tags)
}

// sortByKey sorts a list in place and keeps the first of each key. Kafka cannot load a record that repeats one.
func sortByKey(list []grouprecord.KeyValue) []grouprecord.KeyValue {
	slices.SortStableFunc(list, func(a, b grouprecord.KeyValue) int { return strings.Compare(a.Key, b.Key) })
	return slices.CompactFunc(list, func(a, b grouprecord.KeyValue) bool { return a.Key == b.Key })
}
