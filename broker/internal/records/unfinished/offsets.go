package unfinished

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/maintenance"
)

// offsetsQuestion asks a coordinator for the offsets of groups. The answer leaves out those that it cannot serve.
const offsetsQuestion = relay.Question[[]string, map[string]*groupOffsets]("groups.finished")

// shareStateTimeout leaves time to answer for the other groups while a share coordinator is down.
const shareStateTimeout = relay.GatherTimeout * 3 / 4

// groupOffsets has the committed offsets of a group, or the start offsets of a share group.
type groupOffsets struct {
	Share   bool                     `json:"share"`
	Topics  map[string]*topicOffsets `json:"topics"`
	Dropped map[string]int64         `json:"dropped,omitempty"` // see countedBelow
}

type topicOffsets struct {
	ID [16]byte `json:"id"`
	// Offsets is by partition. An offset is nil if its share coordinator has not answered.
	Offsets map[int32]*int64 `json:"offsets"`
	// Finished counts, by partition, the offsets after its start offset that a share group has finished.
	Finished map[int32]int64 `json:"finished,omitempty"`
}

// setFrom converts what a positionReader has found. Releases 0.7 and 0.8 ask for it in this form.
func (g *groupOffsets) setFrom(state *groupState) {
	g.Share = state.Type == shareType
	for name, t := range state.Topics {
		if len(t.Positions) == 0 {
			continue
		}
		offsets := &topicOffsets{t.ID, map[int32]*int64{}, map[int32]int64{}}
		for _, at := range t.Positions {
			offsets.Offsets[at.Partition] = nil
			if !at.Unknown {
				offsets.Offsets[at.Partition] = new(at.Offset)
			}
			if at.Finished > 0 {
				offsets.Finished[at.Partition] = at.Finished
			}
		}
		g.Topics[name] = offsets
	}
}

// in returns the group's offsets in a topic, or nil. g may be nil.
func (g *groupOffsets) in(t *replica.Topic) *topicOffsets {
	if g == nil || g.Topics[t.Name] == nil || g.Topics[t.Name].ID != t.ID {
		return nil
	}
	return g.Topics[t.Name]
}

// find returns the first offset of p that the group needs. g is nil if the coordinator has not answered.
func (g *groupOffsets) find(p *replica.Partition) (int64, maintenance.Basis) {
	if g == nil {
		return 0, maintenance.OffsetUnknown
	}
	t := g.in(p.Topic)
	if t == nil {
		return 0, maintenance.OffsetMissing
	}
	switch offset, listed := t.Offsets[p.Index]; {
	case listed && offset == nil:
		return 0, maintenance.OffsetUnknown
	case !listed || *offset < 0:
		return 0, maintenance.OffsetMissing
	case *offset > p.Log.EndOffset():
		return 0, maintenance.OffsetBeyondEnd
	default:
		return *offset, maintenance.OffsetKnown
	}
}

// Register lets other brokers ask for the offsets of the groups that this one coordinates.
func (t *Tracker) Register(r *relay.Registry) { relay.AnswerBrokers(r, offsetsQuestion, t.answer) }

// askWithQueues is ask for the named groups and those with a dead-letter topic. Such a group works on a queue, so its
// losses count even if no topic names it.
func (t *Tracker) askWithQueues(ctx context.Context, named []string) (map[string]*groupOffsets, error) {
	groups := append(t.config.GroupConfig.WithDeadLetters(), named...)
	if len(groups) == 0 {
		return nil, nil
	}
	slices.Sort(groups)
	return t.ask(ctx, slices.Compact(groups))
}

// ask returns the offsets of the groups whose coordinators answer. It sends one request to each broker.
func (t *Tracker) ask(ctx context.Context, groups []string) (map[string]*groupOffsets, error) {
	c, caller := &t.config, t.config.Relay.Self()
	found := map[string]*groupOffsets{}
	if c.Catalog.ByName(c.Groups.Topic()) == nil { // no group has ever run
		for _, group := range groups {
			found[group] = new(groupOffsets)
		}
		return found, nil
	}
	ctx, cancel := context.WithTimeout(ctx, relay.GatherTimeout)
	defer cancel()
	if err := c.Groups.EnsureTopic(ctx); err != nil { // a broker without a replica of the topic has yet to learn its size
		return nil, err
	}
	byBroker := map[int32][]string{}
	for _, group := range groups {
		if id, err := c.Groups.LeaderFor(group, caller.Cluster()); err == nil {
			byBroker[id] = append(byBroker[id], group)
		}
	}
	brokers := slices.Sorted(maps.Keys(byBroker))
	replies, _, err := relay.AskEach(ctx, caller, brokers, offsetsQuestion, func(id int32) []string { return byBroker[id] })
	for _, r := range replies {
		maps.Copy(found, r.Value)
	}
	return found, err
}

func (t *Tracker) answer(ctx context.Context, groups []string) (map[string]*groupOffsets, error) {
	r := positionReader{
		catalog: t.config.Catalog, coordinator: t.config.Groups, now: time.Now(), wanted: anyPartition, withDormant: true,
	}
	found := map[string]*groupOffsets{}
	for _, id := range groups {
		if err := t.config.Groups.View(id, r.add); err == nil || err == kerr.GroupIDNotFound {
			found[id] = &groupOffsets{Topics: map[string]*topicOffsets{}, Dropped: t.droppedBy(id)}
		}
	}
	for _, state := range r.finish(ctx, shareStateTimeout) {
		found[state.ID].setFrom(&state)
	}
	return found, nil
}
