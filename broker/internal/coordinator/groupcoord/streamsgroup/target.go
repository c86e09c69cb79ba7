package streamsgroup

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
	"gregor/broker/internal/coordinator/groupcoord/task"
	"gregor/internal/invariants"
)

// updateGroup brings the group epoch and the targets up to date. Any cause raises the epoch.
func (g *Group) updateGroup(s *step, causes []grouphistory.Event) {
	g.refreshMetadata()
	settings, validated := g.env.Settings(), int32(grouprecord.NoTopologyEpoch)
	if g.metadata.ready() {
		validated = g.topology.Epoch
	}
	configs := settings.appendStored(make([]grouprecord.KeyValue, 0, 2))
	switch e := &g.epoch; {
	case len(causes) > 0:
	case e.MetadataHash != g.metadata.hash, e.ValidatedTopologyEpoch != validated:
		causes = append(causes, g.metadata.change)
	case !slices.Equal(e.AssignmentConfigs, configs):
		causes = append(causes, grouphistory.Event{Kind: grouphistory.NewSettings})
	}
	if len(causes) > 0 {
		g.epoch.MetadataHash, g.epoch.ValidatedTopologyEpoch = g.metadata.hash, validated
		g.epoch.AssignmentConfigs = settings.appendStored(nil)
		g.raiseEpoch(s, causes)
	}
	if g.delayedUntil <= s.Timer {
		g.delayedUntil = memberset.Never
	}
	if g.delay() == grouphistory.AssignmentInterval && g.target.Delay(s.Wall, settings.AssignmentInterval) == 0 {
		g.assign(s)
	}
}

// delay returns what holds back the targets, or nothing if they are those of the group epoch.
func (g *Group) delay() grouphistory.Task {
	switch {
	case g.delayedUntil != memberset.Never:
		return grouphistory.InitialDelay
	case g.target.Epoch < g.epoch.Epoch && g.members.Len() > 0:
		return grouphistory.AssignmentInterval
	}
	return ""
}

func (g *Group) raiseEpoch(s *step, causes []grouphistory.Event) {
	for _, cause := range causes {
		g.env.History().Cause(s.Instant, cause)
	}
	g.reason = causes[0].String()
	g.epoch.Epoch++
	g.write(s, grouprecord.StreamsGroupType, "", g.epoch)
}

// assign computes the targets. They are empty while the topics are not ready.
func (g *Group) assign(s *step) {
	members := g.members.Sorted()
	input, ids := make([]task.Member, len(members)), make([]string, len(members))
	for i, m := range members {
		input[i], ids[i] = m.assignorInput(), m.id
	}
	var subtopologies []task.Subtopology
	if g.metadata.ready() {
		subtopologies = g.metadata.configured.Subtopologies
	}
	config := g.env.Settings().assignorConfig()
	config.Processed = g.processed
	for i, target := range task.Assign(subtopologies, input, config) {
		if m := members[i]; !m.stored.target || !target.Equal(m.target) {
			g.setTarget(s, m, target)
		}
	}
	if invariants.Enabled {
		g.checkTargets(members)
	}
	g.setTargetEpoch(s, s.Wall)
	s.Rebalances = append(s.Rebalances, group.Rebalance{Generation: g.epoch.Epoch, Reason: g.reason, Members: ids})
}

// setTargetEpoch records that the targets are those of the group epoch.
func (g *Group) setTargetEpoch(s *step, timestamp int64) {
	g.target = grouprecord.TargetEpoch{Epoch: g.epoch.Epoch, Timestamp: timestamp}
	g.write(s, grouprecord.StreamsTargetEpochType, "", g.target)
}

// processed estimates how many records a task has read.
func (g *Group) processed(id task.ID) (sum int64) {
	for _, topic := range g.inputs[id.Subtopology] {
		sum += min(max(g.env.Committed(topic, id.Partition), 0), math.MaxInt64-sum)
	}
	return sum
}

func (m *member) assignorInput() task.Member {
	return task.Member{
		ID: m.id, ProcessID: m.info.ProcessID, Tasks: m.target, Unmeasured: m.unmeasured,
		Offsets: valueOf(m.offsets).sums, EndOffsets: valueOf(m.endOffsets).sums,
	}
}

func (s *Settings) assignorConfig() task.Config {
	return task.Config{
		StandbyReplicas: int(s.StandbyReplicas), WarmupReplicas: int(s.WarmupReplicas),
		AcceptableRecoveryLag: s.AcceptableRecoveryLag,
	}
}

// appendStored appends the settings that Kafka stores with the group epoch, sorted by key.
func (s *Settings) appendStored(list []grouprecord.KeyValue) []grouprecord.KeyValue {
	list = append(list, grouprecord.KeyValue{Key: "num.standby.replicas", Value: strconv.Itoa(int(s.StandbyReplicas))})
	if tags := strings.Join(s.RackAwareTags, ","); tags != "" {
		list = append(list, grouprecord.KeyValue{Key: "rack.aware.assignment.tags", Value: tags})
	}
	return list
}
