package groups

import (
	"context"
	"encoding/binary"
	"errors"

	"gregor/broker/group"
	"gregor/log/batch"
)

// Load implements coordinator.Loadable.
func (p *shard) Load(ctx context.Context, stop func() bool) (int, error) {
	l := &loader{p: p, groups: make(map[string]*group.Group), open: make(openTxns), deleted: make(map[string]bool)}
	size, err := p.Replay(stop, func(h *batch.Header, rec *batch.Record) error {
		if h.Magic == 2 && h.Control() {
			l.marker(h.ProducerID, rec.Key)
		} else {
			l.record(h, rec)
		}
		return nil
	})
	if err != nil || stop() {
		return 0, err
	}
	p.grown.Store(size)
	l.finish(ctx)
	return l.records, nil
}

// loader collects the groups of one partition during its replay.
type loader struct {
	p       *shard
	groups  map[string]*group.Group
	open    openTxns
	records int
	deleted map[string]bool // for topics that are not in the catalog: whether the metadata lacks them too
}

// record replays one record. One that cannot be read is logged and skipped.
func (l *loader) record(h *batch.Header, rec *batch.Record) {
	l.records++
	key, err := group.ParseKey(rec.Key)
	switch {
	case err != nil:
		l.p.c.config.Logger.Warn("record is left out",
			"partition", l.p.Partition.Index, "offset", rec.Offset, "error", err)
		return
	case key.Kind == group.OtherKind:
		l.p.foreign.Store(true)
		return
	}
	g := l.groups[key.Group]
	if g == nil {
		g = l.p.c.newGroup(key.Group)
		l.groups[key.Group] = g
	}
	if h.Magic == 2 && h.Transactional() {
		l.p.foreign.Store(true)
		l.open.add(h.ProducerID, key.Group)
		err = g.ReplayTxn(h.ProducerID, key, rec.Value)
	} else {
		err = g.Replay(key, rec.Value)
	}
	if err == nil {
		return
	}
	if errors.Is(err, group.ErrFormat) {
		l.p.foreign.Store(true) // written by a newer version, so it must be kept
	}
	l.p.c.config.Logger.Warn("record is left out", "partition", l.p.Partition.Index, "group", key.Group, "error", err)
}

// commitMarker is the type of a control record that commits a transaction (KIP-98).
const commitMarker = 1

// marker replays the end of a transaction.
func (l *loader) marker(producer int64, key []byte) {
	commit := len(key) >= 4 && binary.BigEndian.Uint16(key[2:]) == commitMarker
	for id := range l.open[producer] {
		l.groups[id].EndTxn(l.p.Now(), producer, commit)
	}
	delete(l.open, producer)
}

// finish moves the groups into the shard, and removes the offsets of topics that were deleted meanwhile.
func (l *loader) finish(ctx context.Context) {
	p := l.p
	p.openMu.Lock()
	p.open = l.open
	p.openMu.Unlock()
	for id, g := range l.groups {
		// Finish the group before others can find it, because a topic may be deleted at any time.
		effects := g.Loaded(p.Now())
		if !g.Exists() {
			continue
		}
		topics := committedTopics(g)
		s := p.Restore(id, g)
		missing := l.missing(ctx, topics)
		s.Event(func(g *group.Group, at group.Instant) group.Effects {
			p.apply(s, effects)
			for _, topic := range missing {
				p.apply(s, g.RemoveTopic(at, topic))
			}
			return group.Effects{}
		})
	}
}

func committedTopics(g *group.Group) map[string]bool {
	topics := make(map[string]bool)
	for p := range g.AllCommitted {
		topics[p.Topic] = true
	}
	return topics
}

// missing returns the topics that were deleted. It asks the metadata about those that are not in the catalog, because
// another broker may have created them.
func (l *loader) missing(ctx context.Context, topics map[string]bool) []string {
	var missing []string
	for name := range topics {
		if l.p.c.config.Catalog.ByName(name) != nil {
			continue
		}
		deleted, seen := l.deleted[name]
		if !seen {
			count, err := l.p.c.config.PartitionCount(ctx, name)
			deleted = err == nil && count == 0
			l.deleted[name] = deleted
		}
		if deleted {
			missing = append(missing, name)
		}
	}
	return missing
}
