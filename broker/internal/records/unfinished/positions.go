package unfinished

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
)

// The questions to a coordinator. askReaders takes a broker, and returns the offsets in the partitions that it leads.
// askQueues takes a group, or nothing for all.
const (
	askReaders = relay.Question[int32, readerState]("backlog.readers")
	askQueues  = relay.Question[string, queueState]("backlog.queues")
)

// peerTimeout bounds one wait for other brokers, so that an answer that needs it stays within relay.GatherTimeout.
const peerTimeout = relay.GatherTimeout / 2

// groupState is what a coordinator knows about a group.
type groupState struct {
	ID     string                 `json:"id"`
	Type   string                 `json:"type"` // empty if the group does not exist
	Topics map[string]*topicState `json:"topics"`
	// Unchanged is for how long a share group has had its present members, at least.
	Unchanged time.Duration `json:"unchanged,omitempty"`

	set groupSet // the asker works it out
}

type topicState struct {
	ID        [16]byte   `json:"id"`
	Members   int64      `json:"members,omitempty"` // that have partitions of the topic
	Positions []position `json:"positions"`
}

// position is a committed offset, or the start offset of a share group. The names are short because there are many.
type position struct {
	Partition int32   `json:"p"`
	Offset    int64   `json:"o"`           // negative if there is none
	Finished  int64   `json:"f,omitempty"` // later offsets that a share group is done with
	Rate      float32 `json:"r,omitempty"` // of the recent commits, in offsets per second
	Unknown   bool    `json:"u,omitempty"` // the share coordinator has not answered
}

func (g *groupState) topic(t *replica.Topic) *topicState {
	if g.Topics[t.Name] == nil {
		g.Topics[t.Name] = &topicState{ID: t.ID}
	}
	return g.Topics[t.Name]
}

func (g *groupState) add(t *replica.Topic, at position) {
	state := g.topic(t)
	state.Positions = append(state.Positions, at)
}

// in returns the group's state in t, but not that in an earlier topic of the same name.
func (g *groupState) in(t *replica.Topic) topicState {
	if state := g.Topics[t.Name]; state != nil && state.ID == t.ID {
		return *state
	}
	return topicState{}
}

// coordinates reports whether this broker speaks for a group, and whether the group exists. Before the first group of
// a cluster there are no coordinators, and the controller stands in.
func (w *Watcher) coordinates(id string) (coordinates, exists bool) {
	if w.Catalog.ByName(replica.OffsetsTopic) == nil {
		c := w.Relay.Self().Cluster()
		return c.Controller == c.Self, false
	}
	err := w.Groups.View(id, func(groupcoord.View) {})
	return err == nil || err == kerr.GroupIDNotFound, err == nil
}

// positionReader collects the positions of groups at their coordinator.
type positionReader struct {
	catalog     *replica.Catalog
	coordinator *groupcoord.Coordinator
	now         time.Time
	wanted      func(*replica.Partition) bool
	withDormant bool // include the offsets that have outlasted their retention, of which health says nothing

	groups    []groupState
	shareKeys []sharestate.Key
}

func anyPartition(*replica.Partition) bool { return true }

func (r *positionReader) wants(t *replica.Topic, index int32) bool {
	return t != nil && t.Partition(index) != nil && r.wanted(t.Partition(index))
}

// add reads a group while the coordinator has it locked. The start offsets of a share group follow in finish.
func (r *positionReader) add(v groupcoord.View) {
	summary := v.Summary()
	g := groupState{ID: summary.ID, Type: summary.Type, Topics: map[string]*topicState{}}
	members, _ := v.Members()
	for _, m := range members {
		for _, a := range m.Assignment {
			if t := r.catalog.ByName(a.Topic); t != nil && len(a.Partitions) > 0 {
				g.topic(t).Members++
			}
		}
	}
	now := r.now.UnixMilli()
	dormant := v.DormantTopics()
	for at, c := range v.Commits {
		if t := r.catalog.ByName(at.Topic); r.wants(t, at.Number) && (r.withDormant || !dormant[at.Topic]) {
			rate := float32(c.Offset-c.Base.Offset) * 1000 / float32(max(now-c.Base.At, 1000))
			if summary.Members == 0 && summary.ProtocolType != "" { // its consumers have left
				rate = 0
			}
			g.add(t, position{Partition: at.Number, Offset: c.Offset, Rate: rate})
		}
	}
	if g.Type == shareType {
		a := v.Activity()
		g.Unchanged = a.At.Timer - a.Loaded.Timer
		if n := len(a.History.Rebalances); n > 0 {
			g.Unchanged = a.At.Timer - a.History.Rebalances[n-1].Began.Timer
		}
	}
	r.groups = append(r.groups, g)
	r.shareKeys = v.ShareKeys(r.shareKeys)
}

// finish asks the share coordinators for the start offsets, and returns the groups that were added.
func (r *positionReader) finish(ctx context.Context, timeout time.Duration) []groupState {
	keys := slices.DeleteFunc(r.shareKeys, func(k sharestate.Key) bool {
		return !r.wants(r.catalog.ByID(k.TopicID), k.Partition)
	})
	byID := make(map[string]*groupState, len(r.groups))
	for i := range r.groups {
		byID[r.groups[i].ID] = &r.groups[i]
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	starts, errs := r.coordinator.ReadShareOffsets(ctx, keys)
	for i, s := range starts {
		if p := s.Partition; p != nil {
			at := position{Partition: p.Index, Offset: s.Offset, Finished: s.Complete, Unknown: errs[i] != nil}
			byID[s.Group].add(p.Topic, at)
		}
	}
	return r.groups
}

// readGroups returns the wanted groups of this coordinator, with their positions in the wanted partitions.
func (w *Watcher) readGroups(
	ctx context.Context, wantGroup func(groupcoord.Summary) bool, wantPartition func(*replica.Partition) bool,
	withDormant bool,
) []groupState {
	r := positionReader{
		catalog: w.Catalog, coordinator: w.Groups, now: w.Now(), wanted: wantPartition, withDormant: withDormant,
	}
	w.Groups.ViewAll(func(v groupcoord.View) {
		if wantGroup(v.Summary()) {
			r.add(v)
		}
	})
	return r.finish(ctx, peerTimeout)
}

// readerState is one coordinator's part of the offsets in a leader's partitions.
type readerState struct {
	Groups []groupState `json:"groups"`
	// Shards are the partitions of __consumer_offsets that it has loaded.
	Shards []int32 `json:"shards"`
	// Expiring are the offsets in the leader's partitions that are near the end of their retention, or beyond it.
	Expiring []expiringOffset `json:"expiring,omitempty"`
}

func (w *Watcher) loadedShards() (shards []int32) {
	for _, s := range w.Groups.Shards() {
		if s.Err() == nil {
			shards = append(shards, s.Partition.Index)
		}
	}
	return shards
}

func (w *Watcher) answerReaders(ctx context.Context, leader int32) (readerState, error) {
	shards := w.loadedShards()
	wanted := func(p *replica.Partition) bool { return p.Leadership().Leader == leader && canExpire(p.Topic) }
	groups := w.readGroups(ctx, func(g groupcoord.Summary) bool { return !w.isAbandoned(g) }, wanted, false)
	groups = slices.DeleteFunc(groups, func(g groupState) bool { return len(g.Topics) == 0 })
	// A queue that has had no worker yet needs all its jobs.
	for _, q := range w.configuredQueues() {
		if mine, exists := w.coordinates(q.group); !mine || exists || !w.startsAtEarliest(q.group) {
			continue
		}
		g := groupState{ID: q.group, Topics: map[string]*topicState{}}
		for _, p := range q.topic.Partitions() {
			if wanted(p) {
				g.add(q.topic, position{Partition: p.Index})
			}
		}
		groups = append(groups, g)
	}
	return readerState{groups, shards, w.expiringOffsets(leader)}, nil
}

// queueState is one broker's part of the list of queues.
type queueState struct {
	// Groups are the groups of queues and of their replays that it coordinates, whether they exist or not.
	Groups []groupState `json:"groups"`
	// Running counts the jobs that workers have acquired from it, by group and topic.
	Running map[string]map[string]int64 `json:"running"`
}

func (w *Watcher) answerQueues(ctx context.Context, only string) (queueState, error) {
	named := map[string]bool{}
	for _, q := range w.configuredQueues() {
		if only == "" || q.group == only {
			named[q.group] = true
			named[protocol.ReplayGroup(q.topic.Name, q.group)] = true
		}
	}
	wanted := func(g groupcoord.Summary) bool {
		return named[g.ID] || g.Type == shareType && (only == "" || g.ID == only)
	}
	groups := w.readGroups(ctx, wanted, anyPartition, true)
	for id := range named {
		if mine, exists := w.coordinates(id); mine && !exists {
			groups = append(groups, groupState{ID: id})
		}
	}
	return queueState{groups, w.Running()}, nil
}
