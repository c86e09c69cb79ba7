package grouprecord

import (
	"github.com/twmb/franz-go/pkg/kbin"

	"gregor/broker/internal/coordinator/groupcoord/task"
	"gregor/broker/internal/coordinator/groupcoord/topology"
)

// KeyValue is a client's tag, or a setting.
type KeyValue = topology.Config

func appendKeyValues(b []byte, list []KeyValue) []byte {
	return appendArray(b, list, func(b []byte, kv KeyValue) []byte {
		return appendNoTags(kbin.AppendCompactString(kbin.AppendCompactString(b, kv.Key), kv.Value))
	})
}

func (r *reader) keyValues() []KeyValue {
	return readArray(r, func() KeyValue {
		kv := KeyValue{Key: r.CompactString(), Value: r.CompactString()}
		r.tags(nil)
		return kv
	})
}

// NoTopologyEpoch is the ValidatedTopologyEpoch of a group whose topics are not ready.
const NoTopologyEpoch = -1

// StreamsGroup is the epoch of a streams group. Kafka's record has two more tags, for its plugin that stores
// descriptions of topologies. They are skipped, which tells Kafka that no description is stored.
type StreamsGroup struct {
	Epoch                  int32
	MetadataHash           int64      // see assignor.MetadataHash
	ValidatedTopologyEpoch int32      // or NoTopologyEpoch
	AssignmentConfigs      []KeyValue // the settings of the assignor at this epoch
}

// Encode returns the value's bytes.
func (v StreamsGroup) Encode() []byte {
	var validated, configs []byte
	if v.ValidatedTopologyEpoch != NoTopologyEpoch {
		validated = kbin.AppendInt32(nil, v.ValidatedTopologyEpoch)
	}
	if len(v.AssignmentConfigs) > 0 {
		configs = appendKeyValues(nil, v.AssignmentConfigs)
	}
	return appendTags(kbin.AppendInt64(kbin.AppendInt32(newValue(), v.Epoch), v.MetadataHash), validated, configs)
}

// Decode reads the value.
func (v *StreamsGroup) Decode(b []byte) error {
	return decode(b, "streams group", func(r *reader) {
		*v = StreamsGroup{Epoch: r.Int32(), MetadataHash: r.Int64(), ValidatedTopologyEpoch: NoTopologyEpoch}
		r.tags(
			func(r *reader) { v.ValidatedTopologyEpoch = r.Int32() },
			func(r *reader) { v.AssignmentConfigs = r.keyValues() },
		)
	})
}

// StreamsMember is who a member of a streams group is.
type StreamsMember struct {
	InstanceID, RackID     *string
	ClientID, ClientHost   string
	RebalanceTimeoutMillis int32
	TopologyEpoch          int32
	ProcessID              string
	UserEndpoint           *Endpoint
	ClientTags             []KeyValue
}

// Endpoint is where an instance of an application serves interactive queries.
type Endpoint struct {
	Host string
	Port uint16
}

// Encode returns the value's bytes.
func (v StreamsMember) Encode() []byte {
	b := kbin.AppendCompactNullableString(kbin.AppendCompactNullableString(newValue(), v.InstanceID), v.RackID)
	b = kbin.AppendCompactString(kbin.AppendCompactString(b, v.ClientID), v.ClientHost)
	b = kbin.AppendInt32(kbin.AppendInt32(b, v.RebalanceTimeoutMillis), v.TopologyEpoch)
	b = kbin.AppendCompactString(b, v.ProcessID)
	if e := v.UserEndpoint; e == nil {
		b = kbin.AppendInt8(b, -1)
	} else {
		b = appendNoTags(kbin.AppendUint16(kbin.AppendCompactString(kbin.AppendInt8(b, 1), e.Host), e.Port))
	}
	return appendNoTags(appendKeyValues(b, v.ClientTags))
}

// Decode reads the value.
func (v *StreamsMember) Decode(b []byte) error {
	return decode(b, "streams group member", func(r *reader) {
		*v = StreamsMember{
			InstanceID: r.CompactNullableString(), RackID: r.CompactNullableString(),
			ClientID: r.CompactString(), ClientHost: r.CompactString(),
			RebalanceTimeoutMillis: r.Int32(), TopologyEpoch: r.Int32(), ProcessID: r.CompactString(),
		}
		if r.Int8() >= 0 {
			v.UserEndpoint = &Endpoint{Host: r.CompactString(), Port: r.Uint16()}
			r.tags(nil)
		}
		v.ClientTags = r.keyValues()
		r.tags(nil)
	})
}

// StreamsTarget is the target assignment of a member of a streams group.
type StreamsTarget struct{ Tasks task.Assignment }

// Encode returns the value's bytes.
func (v StreamsTarget) Encode() []byte { return appendNoTags(appendRoles(newValue(), v.Tasks, nil)) }

// Decode reads the value.
func (v *StreamsTarget) Decode(b []byte) error {
	return decode(b, "target tasks", func(r *reader) {
		v.Tasks = r.roles(nil)
		r.tags(nil)
	})
}

// StreamsMemberState is how far a member of a streams group has come towards its target.
type StreamsMemberState int8

// The states of a member of a streams group. Kafka numbers them differently from those of a consumer.
const (
	StableTasks     StreamsMemberState = 1
	UnrevokedTasks  StreamsMemberState = 2
	UnreleasedTasks StreamsMemberState = 3
)

// StreamsCurrent is what a member of a streams group owns.
type StreamsCurrent struct {
	Epoch, PreviousEpoch int32
	State                StreamsMemberState
	Assigned, Pending    task.Assignment // Pending is to be revoked
	// AssignedAt has the epoch at which each active task of both was assigned. A task that is missing counts as assigned
	// at the member's epoch.
	AssignedAt map[task.ID]int32
}

// AssignmentEpoch returns the epoch at which an active task of the member was assigned.
func (v *StreamsCurrent) AssignmentEpoch(id task.ID) int32 {
	if epoch, ok := v.AssignedAt[id]; ok {
		return epoch
	}
	return max(v.Epoch, 0) // a static member that has left is at -2
}

// Encode returns the value's bytes.
func (v StreamsCurrent) Encode() []byte {
	b := kbin.AppendInt8(kbin.AppendInt32(kbin.AppendInt32(newValue(), v.Epoch), v.PreviousEpoch), int8(v.State))
	return appendNoTags(appendRoles(appendRoles(b, v.Assigned, &v), v.Pending, &v))
}

// Decode reads the value.
func (v *StreamsCurrent) Decode(b []byte) error {
	return decode(b, "current tasks", func(r *reader) {
		*v = StreamsCurrent{Epoch: r.Int32(), PreviousEpoch: r.Int32(), State: StreamsMemberState(r.Int8())}
		v.AssignedAt = make(map[task.ID]int32)
		v.Assigned = r.roles(v)
		v.Pending = r.roles(v)
		r.tags(nil)
	})
}

// appendRoles appends the tasks of each role. Unless owner is nil, the active ones have its assignment epochs.
func appendRoles(b []byte, a task.Assignment, owner *StreamsCurrent) []byte {
	return appendTasks(appendTasks(appendTasks(b, a.Active, owner), a.Standby, nil), a.Warmup, nil)
}

func appendTasks(b []byte, tasks task.Set, owner *StreamsCurrent) []byte {
	var epochs []byte
	return appendArray(b, tasks, func(b []byte, p task.Partitions) []byte {
		if owner != nil {
			epochs = appendArray(epochs[:0], p.Partitions, func(b []byte, index int32) []byte {
				return kbin.AppendInt32(b, owner.AssignmentEpoch(task.ID{Subtopology: p.Subtopology, Partition: index}))
			})
		}
		return appendTags(appendArray(kbin.AppendCompactString(b, p.Subtopology), p.Partitions, kbin.AppendInt32), epochs)
	})
}

// roles reads what appendRoles appends, and gives the epochs to owner.
func (r *reader) roles(owner *StreamsCurrent) task.Assignment {
	return task.Assignment{Active: r.tasks(owner), Standby: r.tasks(nil), Warmup: r.tasks(nil)}
}

func (r *reader) tasks(owner *StreamsCurrent) task.Set {
	return task.NewSet(readArray(r, func() task.Partitions {
		p := task.Partitions{Subtopology: r.CompactString(), Partitions: readArray(r, r.Int32)}
		if owner == nil {
			r.tags(nil)
			return p
		}
		for i, epoch := range r.assignmentEpochs(len(p.Partitions), owner.Epoch) {
			owner.AssignedAt[task.ID{Subtopology: p.Subtopology, Partition: p.Partitions[i]}] = epoch
		}
		return p
	}))
}
