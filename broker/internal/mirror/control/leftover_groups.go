package control

import (
	"context"
	"slices"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/core/relay"
	"gregor/internal/admin/inventory"
)

// A group that the source has deleted may have progress here that is not marked as a copy: that of a share group, or
// from before an adoption. A rehearsal looks the same, so such groups are only named.

// readersQuestion takes the sorted names of topics.
const readersQuestion = relay.Question[[]string, []localReader]("mirror.readers")

// localReader says that a group without members has progress in a topic here.
type localReader struct {
	Group string `json:"group"`
	Topic string `json:"topic"`
	Share bool   `json:"share,omitempty"`
}

func (m *Manager) localReaders(_ context.Context, topics []string) (readers []localReader, _ error) {
	seen := map[localReader]bool{}
	add := func(r localReader) {
		if _, asked := slices.BinarySearch(topics, r.Topic); asked && !seen[r] {
			seen[r] = true
			readers = append(readers, r)
		}
	}
	var shareGroups []string
	m.Groups.ForEach(func(g groupcoord.Summary, offsets groupcoord.Offsets) {
		if g.Members > 0 {
			return
		}
		if g.Type == "share" {
			shareGroups = append(shareGroups, g.ID)
		}
		for p := range offsets {
			add(localReader{Group: g.ID, Topic: p.Topic})
		}
	})
	for _, id := range shareGroups {
		keys, err := m.Groups.ShareKeys(id)
		if err != nil {
			return nil, err
		}
		for _, key := range keys {
			if t := m.Catalog.ByID(key.TopicID); t != nil {
				add(localReader{Group: id, Topic: t.Name, Share: true})
			}
		}
	}
	return readers, nil
}

// nameLeftoverGroups runs after the source's progress has been read.
func (r *round) nameLeftoverGroups(ctx context.Context) {
	const what = "these groups have progress here, but none at the source"
	if !r.thorough || slices.Contains(r.unfinished, inventory.Offsets) {
		for _, g := range r.previous {
			if g.What == what {
				r.lacks(g)
			}
		}
		return
	}
	replies, _ := askAll(ctx, r.Self(), readersQuestion, r.names, r.manager.localReaders) // a notice may be incomplete
	for _, reply := range replies {
		for _, here := range reply.Value {
			unmarked := here.Share || r.adopts(r.definition, here.Topic)
			if unmarked && r.definition.matchGroup(here.Group) && !r.subscriptions[subscription{here.Group, here.Topic, here.Share}] {
				r.lacks(inventory.Gap{
					Level: inventory.Notice, Name: here.Group, Topic: here.Topic, What: what,
					Fix: "if they are to start anew, delete them here",
				})
			}
		}
	}
}
