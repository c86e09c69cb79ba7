package sharegroup

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/internal/invariants"
)

// NoStartOffset leaves the start offset of a partition to the group's share.auto.offset.reset, at the first fetch.
const NoStartOffset = -1

// firstRetry is the delay after one failed call. It doubles up to group.share.initialize.retry.interval.ms.
const firstRetry = 250 * time.Millisecond

// maxStateEpoch is the highest state epoch that a group catches up with. It leaves room for as many epochs again.
const maxStateEpoch = math.MaxInt32 / 2

// Call is work for the share coordinator. No topic is in both lists.
type Call struct {
	StateEpoch int32 // for Initialize
	Initialize []Start
	Delete     []assignor.Partition

	deleting  []topicID // the topics of Delete, and those whose partitions are not known
	exclusive bool      // for an administrator, who needs the group to stay empty
}

// Start is the offset at which a group starts to read a partition.
type Start struct {
	assignor.Partition
	Offset int64
}

// Outcome is the result of a Call.
type Outcome struct {
	// Failed has the partitions that failed. They may have taken effect all the same, or may yet.
	Failed map[assignor.Partition]*kerr.Error
	// StateEpoch is the highest state epoch that fenced a partition, or 0. An earlier group of the same name leaves
	// such an epoch if one of its calls arrives after its deletion.
	StateEpoch int32
}

// retry is the backoff of calls.
type retry struct {
	due        time.Duration // never unless a call has to wait
	delay      time.Duration // 0 if the last call succeeded
	stateEpoch int32         // the share coordinator may have this epoch, or may yet get it from a failed call
}

// startCall initializes the listed partitions that members wait for, and continues deletions, unless it has to wait.
func (g *Group) startCall(s *step) {
	if g.call != nil || g.retry.due != never {
		return
	}
	call, postponed := new(Call), false
	for _, id := range g.topicIDs() {
		switch t := g.topics[id]; {
		case t.deleting && g.existing(id) == nil:
			postponed = true // until the broker learns the topic's partitions, or that it was deleted
		case t.deleting:
			g.addDeletion(s, call, id)
		case len(t.initializing) > 0 && g.Subscribed(t.name) && g.existing(id) != nil:
			offset := int64(NoStartOffset)
			if len(t.initialized) > 0 {
				offset = 0 // the topic has grown, and whatever is in the new partitions is news to the group
			}
			for _, index := range t.initializing {
				call.Initialize = append(call.Initialize, Start{assignor.Partition{Topic: id, Index: index}, offset})
			}
		}
	}
	if len(call.Initialize) > 0 && g.epoch <= g.retry.stateEpoch {
		g.raiseEpoch(s, grouphistory.Event{Kind: grouphistory.Reinitialized})
	}
	if g.begin(s, call); g.call != nil {
		return
	}
	g.retry.delay = 0 // nobody waits for what has failed
	if postponed {
		g.retry.due = s.Timer + firstRetry
	}
}

// addDeletion lists a topic as deleting and adds its partitions to a call.
func (g *Group) addDeletion(s *step, call *Call, id topicID) {
	t := g.topics[id]
	partitions := union(t.initializing, t.initialized)
	if known := g.existing(id); known != nil {
		partitions = union(partitions, firstPartitions(known.Partitions))
	}
	for _, index := range partitions {
		call.Delete = append(call.Delete, assignor.Partition{Topic: id, Index: index})
	}
	call.deleting = append(call.deleting, id)
	if !t.deleting {
		g.topics[id], s.topicsChanged = &topicState{name: t.name, deleting: true}, true
	}
}

// begin makes a call, unless it is empty.
func (g *Group) begin(s *step, call *Call) {
	if len(call.Initialize) > 0 || len(call.deleting) > 0 {
		call.StateEpoch = g.epoch
		if invariants.Enabled {
			g.checkCall(call)
		}
		g.call, s.Call = call, call
	}
}

// CallDone reports the outcome of a call. It does nothing and reports false if the call is not this group's, as after
// a failed write has replaced the group.
func (g *Group) CallDone(at group.Instant, call *Call, o Outcome) (Effects, bool) {
	if call != g.call {
		return Effects{}, false
	}
	s := step{Instant: at}
	g.call = nil
	failed := g.failedTopics(o)
	g.finishInitializing(&s, call, o, failed)
	for _, id := range call.deleting {
		if t := g.topics[id]; t != nil && t.deleting && !failed[id] {
			delete(g.topics, id)
			s.topicsChanged = true
		}
	}
	if len(failed) == 0 {
		g.retry.delay = 0
		g.startCall(&s)
	} else {
		g.retry.stateEpoch = max(g.retry.stateEpoch, call.StateEpoch, min(o.StateEpoch, maxStateEpoch))
		g.retry.delay = min(max(2*g.retry.delay, firstRetry), g.env.Settings().InitializeRetry)
		g.retry.due = at.Timer + g.retry.delay
	}
	return g.finish(&s), true
}

// failedTopics returns the listed topics for which a call has failed.
func (g *Group) failedTopics(o Outcome) map[topicID]bool {
	failed := make(map[topicID]bool)
	for p := range o.Failed {
		if g.topics[p.Topic] != nil {
			failed[p.Topic] = true
		}
	}
	return failed
}

// finishInitializing lists the partitions that a call has initialized.
func (g *Group) finishInitializing(s *step, call *Call, o Outcome, failed map[topicID]bool) {
	done := make(map[topicID][]int32)
	for _, p := range call.Initialize {
		// A topic that members wait for succeeds as a whole. Otherwise the retry would take the rest of its partitions
		// for new ones, and start them at 0.
		if o.Failed[p.Partition] == nil && (call.exclusive || !failed[p.Topic]) {
			done[p.Topic] = append(done[p.Topic], p.Index)
		}
	}
	for id, partitions := range done {
		t := g.topics[id]
		if t == nil {
			continue // deleted meanwhile
		}
		if all := union(t.initialized, partitions); len(all) > len(t.initialized) {
			t.initialized, t.initializing = all, subtract(t.initializing, all)
			s.topicsChanged = true
			g.unassigned = g.unassigned || g.Subscribed(t.name)
		}
	}
}
