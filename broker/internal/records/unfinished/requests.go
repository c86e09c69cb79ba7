package unfinished

import (
	"context"
	"math"
	"slices"
	"sync"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/coordinator/groupcoord/sharegroup"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
)

// A request that deletes a topic or a group, or resets a group, also destroys the offsets that say what was unfinished.
// So the broker that serves it measures the backlog first, and counts it once the request has succeeded.

// backlog is what a request takes from a group in one partition.
type backlog struct {
	group     string
	partition *replica.Partition
	reason    Reason
	from      int64 // the group's offset, or 0 if that is not known
	below     int64
	finished  int64 // how many offsets after from are finished, also beyond below
}

// BeforeTopicsDeleted measures the unfinished records of topics. The result counts those of the topics that it is
// given.
func (t *Tracker) BeforeTopicsDeleted(ctx context.Context, topics []*replica.Topic) (deleted func(names []string)) {
	// The groups of a mirror run at its source.
	topics = slices.DeleteFunc(slices.Clone(topics), func(topic *replica.Topic) bool { return topic.Config().Mirror != "" })
	var named []string
	for _, topic := range topics {
		named = append(named, topic.Config().RetentionGroups...)
	}
	offsets, _ := t.askWithQueues(ctx, named) // without an offset, all records count
	var backlogs []backlog
	for _, topic := range topics {
		backlogs = append(backlogs, t.backlogsOf(topic, offsets)...)
	}
	count := t.measure(ctx, backlogs)
	return func(names []string) {
		names = slices.Sorted(slices.Values(names))
		for _, b := range backlogs {
			if _, found := slices.BinarySearch(names, b.partition.Topic.Name); found {
				count(b)
			}
		}
	}
}

func (t *Tracker) backlogsOf(topic *replica.Topic, offsets map[string]*groupOffsets) (backlogs []backlog) {
	groups, reason := slices.Clone(topic.Config().RetentionGroups), TopicDeleted
	for group, g := range offsets {
		if g.in(topic) != nil && t.hasDeadLetters(group) && !slices.Contains(groups, group) {
			groups = append(groups, group)
		}
	}
	if len(groups) == 0 && topic.Config().AcceptsDeadLetters {
		groups, reason = []string{""}, DeadLetterDeleted
	}
	for _, group := range groups {
		known := offsets[group].in(topic)
		for _, p := range topic.Partitions() {
			b := backlog{group: group, partition: p, reason: reason, from: offsets[group].countedBelow(p), below: math.MaxInt64}
			if known != nil && known.Offsets[p.Index] != nil {
				b.from, b.finished = *known.Offsets[p.Index], known.Finished[p.Index]
			}
			backlogs = append(backlogs, b)
		}
	}
	return backlogs
}

// BeforeShareCall measures the jobs that a queue's group skips by a change of its offsets. The result counts those of
// the partitions that were changed.
func (t *Tracker) BeforeShareCall(ctx context.Context, group string, call *sharegroup.Call) (done func(sharegroup.Outcome)) {
	var backlogs []backlog
	var keys []sharestate.Key
	add := func(at assignor.Partition, reason Reason, below int64) {
		if p := t.queuePartition(group, at); p != nil && below > 0 {
			backlogs = append(backlogs, backlog{group: group, partition: p, reason: reason, below: below})
			keys = append(keys, sharestate.Key{Group: group, TopicID: at.Topic, Partition: at.Index})
		}
	}
	for _, at := range call.Delete {
		add(at, GroupDeleted, math.MaxInt64)
	}
	for _, start := range call.Initialize {
		add(start.Partition, Reset, start.Offset)
	}
	limited, cancel := context.WithTimeout(ctx, shareStateTimeout)
	defer cancel()
	starts, errs := t.config.Groups.ReadShareOffsets(limited, keys)
	for i, start := range starts {
		if errs[i] == nil {
			backlogs[i].from, backlogs[i].finished = start.Offset, start.Complete
		}
	}
	count := t.measure(ctx, backlogs)
	return func(o sharegroup.Outcome) {
		for _, b := range backlogs {
			if o.Failed[assignor.Partition{Topic: b.partition.Topic.ID, Index: b.partition.Index}] == nil {
				count(b)
			}
		}
	}
}

// queuePartition returns nil unless the partition exists and holds jobs of the group. Those of a mirror are done at its
// source.
func (t *Tracker) queuePartition(group string, at assignor.Partition) *replica.Partition {
	topic := t.config.Catalog.ByID(at.Topic)
	if topic == nil || topic.Config().Mirror != "" ||
		!t.hasDeadLetters(group) && !slices.Contains(topic.Config().RetentionGroups, group) {
		return nil
	}
	return topic.Partition(at.Index)
}

func (t *Tracker) hasDeadLetters(group string) bool {
	return t.config.GroupConfig.Share(group).DeadLetterTopic != ""
}

// measure asks the leaders for the bounds of the partitions. The result adds one of the backlogs to the losses.
func (t *Tracker) measure(ctx context.Context, backlogs []backlog) (count func(backlog)) {
	partitions := make([]*replica.Partition, len(backlogs))
	for i, b := range backlogs {
		partitions[i] = b.partition
	}
	ctx, cancel := context.WithTimeout(ctx, relay.GatherTimeout)
	defer cancel()
	var starts map[*replica.Partition]lag.Listed
	var asking sync.WaitGroup // side by side, so that a silent leader does not use up the time of the others
	asking.Go(func() { starts = lag.LogStarts(ctx, t.config.Peers, partitions) })
	ends := lag.HighWatermarks(ctx, t.config.Peers, partitions)
	asking.Wait()
	return func(b backlog) {
		first := max(b.from, starts[b.partition].Offset)
		end, known := ends[b.partition]
		if !known {
			t.config.Logger.Warn("a request may have dropped unfinished records, which are not counted because the "+
				"partition's leader has not answered", "group", b.group, "topic", b.partition.Topic.Name,
				"partition", b.partition.Index, "reason", b.reason, "first_offset", first)
			return
		}
		// It is not known where the finished offsets lie, so this is an upper bound unless the whole backlog goes.
		unfinished := end.Skips.Count(b.from, end.Offset) - end.Skips.Finished(b.from, b.finished)
		records := min(end.Skips.Count(first, min(b.below, end.Offset)), unfinished)
		t.config.Losses.Add(b.group, b.partition, b.reason, first, records)
		if b.reason == GroupDeleted {
			t.noteDropped(b.group, b.partition, end.Offset)
		}
	}
}
