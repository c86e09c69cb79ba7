package grouprecord_test

import (
	"testing"

	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/task"
	"gregor/broker/internal/coordinator/groupcoord/topology"
)

func taskID(partition int32) task.ID { return task.ID{Subtopology: "s", Partition: partition} }

func rolesFrom(first int32) task.Assignment {
	return task.Assignment{
		Active: task.SetOf(taskID(first)), Standby: task.SetOf(taskID(first + 1)), Warmup: task.SetOf(taskID(first + 2)),
	}
}

func streamsSamples() []sample {
	pairs := []grouprecord.KeyValue{{Key: "k", Value: "v"}}
	plain := grouprecord.StreamsMember{
		ClientID: "c", ClientHost: "/h", RebalanceTimeoutMillis: 9, TopologyEpoch: 1, ProcessID: "p",
	}
	full := plain
	full.InstanceID, full.RackID, full.ClientTags = new("i"), new("r"), pairs
	full.UserEndpoint = &grouprecord.Endpoint{Host: "e", Port: 65000}
	return []sample{
		{&grouprecord.StreamsGroup{Epoch: 2, MetadataHash: 7, ValidatedTopologyEpoch: -1}, "000000000002000000000000000700"},
		{
			&grouprecord.StreamsGroup{Epoch: 2, MetadataHash: 7, AssignmentConfigs: pairs},
			"000000000002000000000000000702000400000000010602026b027600",
		},
		{&plain, "000000000263032f6800000009000000010270ff0100"},
		{&full, "0000026902720263032f6800000009000000010270010265fde80002026b02760000"},
		{&grouprecord.StreamsTarget{Tasks: rolesFrom(0)}, "000002027302000000000002027302000000010002027302000000020000"},
		{&grouprecord.StreamsCurrent{
			Epoch: 3, PreviousEpoch: 2, State: grouprecord.UnrevokedTasks, Assigned: rolesFrom(0), Pending: rolesFrom(3),
			AssignedAt: map[task.ID]int32{taskID(0): 2, taskID(3): 1},
		}, "0000000000030000000202020273020000000001000502000000020202730200000001000202730200000002000202730200" +
			"000003010005020000000102027302000000040002027302000000050000"},
		{&grouprecord.StreamsTopology{Topology: topology.Topology{Epoch: 1, Subtopologies: []topology.Subtopology{{
			ID: "s", SourceTopics: []string{"a"}, SourceTopicRegex: []string{"b"}, RepartitionSinkTopics: []string{"d"},
			StateChangelogTopics:    []topology.InternalTopic{{Name: "c", ReplicationFactor: 3, Configs: pairs}},
			RepartitionSourceTopics: []topology.InternalTopic{{Name: "e", Partitions: 4}},
			CopartitionGroups: []topology.CopartitionGroup{
				{SourceTopics: []int16{0}, SourceTopicRegex: []int16{1}, RepartitionSourceTopics: []int16{2}},
			},
		}}}}, "00000000000102027302026102026202026300000000000302026b0276000002026402026500000004000001000202000002" +
			"0001020002000000"},
	}
}

func TestTagsOfTheDescriptionPluginAreSkipped(t *testing.T) {
	var v grouprecord.StreamsGroup
	err := v.Decode(fromHex(t, "0000000000020000000000000007"+"03"+"000400000001"+"020400000005"+"030400000006"))
	if err != nil || v.ValidatedTopologyEpoch != 1 {
		t.Errorf("got %+v, %v", v, err)
	}
}
