package groupexplain

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/groupview"
)

// A member may have started at the end of a partition in which it has no commit. So only records that arrive after the
// assignment count, and only in a topic in which the group commits at all.

// seekTime is how long a member may take after a rebalance to find its position.
const seekTime = 30 * time.Second

// hasUncommitted reports whether a group has commits in fewer partitions of a topic than its members have, but in some.
func hasUncommitted(v groupcoord.View) bool {
	committed, assigned := map[string]int{}, map[string]int{}
	for p := range v.Offsets {
		committed[p.Topic]++
	}
	members, _ := v.Members()
	for _, m := range members {
		for _, a := range m.Assignment {
			assigned[a.Topic] += len(a.Partitions)
			if n := committed[a.Topic]; n > 0 && n < assigned[a.Topic] {
				return true
			}
		}
	}
	return false
}

// assignedAt returns when the last rebalance ended, or else when the group was loaded.
func (f *facts) assignedAt() int64 {
	if n := len(f.History.Rebalances); n > 0 {
		last := &f.History.Rebalances[n-1]
		return last.Began.Wall + last.Took.Milliseconds()
	}
	return f.Loaded.Wall
}

// addUncommitted finds for how long records have waited in the assigned partitions without a commit.
func (c Config) addUncommitted(ctx context.Context, caller relay.Caller, f *facts) {
	assigned := f.assignedAt()
	if f.History.Current() != nil || f.since(assigned) < seekTime {
		return
	}
	f.lastMoved = map[string]groupcoord.Commit{}
	for p, commit := range f.commits {
		if commit.Moved >= f.lastMoved[p.Topic].Moved {
			f.lastMoved[p.Topic] = commit
		}
	}
	byLeader, ends := map[int32][]position{}, map[position]timeline{}
	for i := range f.view.Partitions {
		p := &f.view.Partitions[i]
		if _, commits := f.lastMoved[p.Topic]; !commits || p.Offset != nil || p.End == nil {
			continue
		}
		stored := c.partition(key(p))
		if stored == nil {
			continue
		}
		t := c.Arrivals.sinceAssignment(stored, assigned, *p.End)
		if t.sincePassing(t[0].offset) >= stuckAfter && len(ends) < maxLookups {
			leader, from := stored.Leadership().Leader, position{key(p), t[0].offset}
			byLeader[leader] = append(byLeader[leader], from)
			ends[from] = t
		}
	}
	if len(ends) == 0 {
		return
	}
	// What has arrived may be only markers and aborted records. Without a reply, nothing counts as waiting.
	positions := func(leader int32) []position { return byLeader[leader] }
	replies, _, _ := relay.AskEach(ctx, caller, slices.Sorted(maps.Keys(byLeader)), nextRecords, positions)
	for _, r := range replies {
		for i, next := range r.Value {
			if from := byLeader[r.Broker][i]; next.Exists {
				f.flows[from.Partition] = flow{waited: ends[from].sincePassing(max(next.Offset, from.Offset))}
			}
		}
	}
}

// judgeUncommitted returns the verdict on a partition that has records, but no commit.
func (f *facts) judgeUncommitted(p *groupview.Partition, name string) finding {
	waited, elsewhere := f.flows[key(p)].waited, f.lastMoved[p.Topic]
	o := found(Unknown, waited, "it has not committed an offset in %s", name)
	if waited < min(elsewhere.Rhythm.Patience(), maxPatience) {
		o.weak = true
		return o
	}
	o.reason += ", where records have waited for at least " + prose.Duration(waited)
	o.urgency = note
	if waited >= firstPatience {
		o.verdict, o.urgency = Stuck, warning
		o.reason += ". " + pauseOrHang
	}
	return o
}

// leftOut names the partitions that have records but no commit, and counts those records.
func leftOut(partitions []*groupview.Partition) (names []string, records int64) {
	for _, p := range partitions {
		if p.Offset == nil && p.End != nil && p.Skips.Next(*p.Start) < *p.End {
			names = append(names, partitionName(p.Topic, p.Partition))
			records += p.Skips.Count(*p.Start, *p.End)
		}
	}
	return names, records
}

// withoutOffset returns what to measure for a group without members: the partitions of its topics that have no offset.
// No lag includes those, and no assignment shows them.
func (c Config) withoutOffset(f *facts) (readings []lag.Reading) {
	if len(f.Members) > 0 {
		return nil
	}
	hasOffset := make(map[group.Partition]bool, len(f.view.Partitions))
	for i := range f.view.Partitions {
		p := &f.view.Partitions[i]
		hasOffset[key(p)] = p.Offset != nil || p.Unmeasured > 0
	}
	for _, name := range f.view.Topics {
		topic := c.Catalog.ByName(name)
		if topic == nil {
			continue
		}
		for _, p := range topic.Partitions() {
			if !hasOffset[group.Partition{Topic: name, Number: p.Index}] && len(readings) < maxLookups {
				readings = append(readings, lag.Reading{Position: lag.Position{Partition: p}})
			}
		}
	}
	return readings
}

func mayHaveRecords(r lag.Reading) bool { return !r.Known || r.Records > 0 }

// uncommittedNotes tells of the records that a group may skip because it has no offset for them.
func (f *facts) uncommittedNotes() []string {
	var assigned []*groupview.Partition
	// Members need time for their first commits, and some never commit.
	if len(f.Members) > 0 && len(f.commits) > 0 && f.History.Current() == nil && f.since(f.assignedAt()) >= seekTime {
		for i := range f.view.Partitions {
			assigned = append(assigned, &f.view.Partitions[i])
		}
	}
	names, records := leftOut(assigned)
	for _, r := range f.uncommitted {
		if r.Records > 0 {
			names = append(names, fmt.Sprintf("%s-%d", r.Partition.Topic.Name, r.Partition.Index))
			records += r.Records
		}
	}
	if len(names) == 0 {
		return nil
	}
	where := listPartitions(names)
	setting := "auto.offset.reset"
	if f.view.Type == shareType {
		setting = "share." + setting
	}
	return []string{fmt.Sprintf("The group has no offset in %s, so its lag leaves out %s. With %s=latest, it skips "+
		"what is there when it starts. To read that, set earliest.", where, prose.Count(records, "record"), setting)}
}
