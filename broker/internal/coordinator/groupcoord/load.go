package groupcoord

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/replication/replica"
	"gregor/log/batch"
)

// Load implements coordinator.Loadable.
func (p *shard) Load(ctx context.Context, stop func() bool) (int, error) {
	l := &loader{p: p, groups: make(map[string]*loadedGroup), open: make(openTxns), topics: make(storedTopics)}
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
	p.loadedAt = p.Now()
	return l.records, nil
}

// loader collects the groups of one partition during its replay.
type loader struct {
	p       *shard
	groups  map[string]*loadedGroup
	open    openTxns
	records int
	topics  storedTopics
}

// loadedGroup is a group during the replay. The records of a modern group are only collected, because most of them
// are superseded before the end of the log.
type loadedGroup struct {
	*machine
	byKind map[kind]liveRecords
}

func (l *loader) group(id string) *loadedGroup {
	g := l.groups[id]
	if g == nil {
		g = &loadedGroup{machine: l.p.newMachine(id)}
		l.groups[id] = g
	}
	return g
}

// record replays one record. One that cannot be read is logged and skipped.
func (l *loader) record(h *batch.Header, rec *batch.Record) {
	l.records++
	key, err := group.ParseKey(rec.Key)
	switch {
	case err != nil:
	case key.Kind == group.OtherKind:
		err = l.modernRecord(rec)
	default:
		key.TopicID = topicIDOf(rec)
		l.classicRecord(h, key, rec.Value)
	}
	if err != nil {
		l.p.c.config.Logger.Warn("record is left out",
			"partition", l.p.Partition.Index, "offset", rec.Offset, "error", err)
	}
}

// classicRecord replays an offset or the record of a classic group.
func (l *loader) classicRecord(h *batch.Header, key group.Key, value []byte) {
	g := l.group(key.Group)
	var err error
	if h.Magic == 2 && h.Transactional() {
		l.p.foreign.Store(true)
		l.open.add(h.ProducerID, key.Group)
		err = g.classic.ReplayTxn(h.ProducerID, key, value)
	} else {
		err = g.classic.Replay(key, value)
	}
	if err != nil {
		l.p.skipUnreadable(key.Group, err)
	}
}

func (l *loader) modernRecord(rec *batch.Record) error {
	key, err := grouprecord.ParseKey(rec.Key)
	k := kindOf(key.Type)
	if err != nil || k == "" {
		l.p.foreign.Store(true)
		return err
	}
	g := l.group(key.Group)
	if g.byKind == nil {
		g.byKind = make(map[kind]liveRecords)
	}
	records := g.byKind[k]
	records.set(group.Record{Key: rec.Key, Value: bytes.Clone(rec.Value)})
	g.byKind[k] = records
	if isEpochRecord(group.Record{Key: rec.Key, Value: rec.Value}) {
		g.epochTime = rec.Timestamp
	}
	return nil
}

// skipUnreadable notes a value that cannot be read. A newer version may have written it, so it must stay in the log.
func (p *shard) skipUnreadable(id string, err error) {
	p.foreign.Store(true)
	p.c.config.Logger.Warn("record is left out", "partition", p.Partition.Index, "group", id, "error", err)
}

// loaded gives the machine the kind of group that its records describe.
//
// Records of two kinds are live only if an older version, which ignored modern groups, has used the id for a classic
// group. That one is the real group, and the other is deleted.
func (g *loadedGroup) loaded(at group.Instant) (e group.Effects) {
	classic := g.classic.Record()
	for _, k := range []kind{consumerKind, shareKind, streamsKind} {
		switch records := g.byKind[k]; {
		case len(records) == 0:
		case classic.Value == nil && g.records == nil:
			g.records = records
		default:
			// Kafka fails on these tombstones while the id belongs to a classic group, so that one steps aside.
			removal := records.tombstones(g.ID(), k)
			if classic.Value != nil {
				removal = slices.Concat([]group.Record{{Key: classic.Key}}, removal, []group.Record{classic})
			}
			ignore := func(group.Instant, *kerr.Error) group.Effects { return group.Effects{} }
			e.Writes = append(e.Writes, g.Write(removal, ignore))
		}
	}
	if g.records == nil {
		e.Add(g.classic.Loaded(at))
		return e
	}
	e.Add(g.rebuild(at))
	e.Add(g.findDeletedTopics(0))
	return e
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
		effects := g.loaded(p.Now())
		if !g.Exists() {
			continue
		}
		g.noteSubscriptions(p.Now())
		topics := topicsOf(g.Store)
		s := p.Restore(id, g.machine)
		deleted := l.deletedAmong(ctx, topics)
		s.Event(func(m *machine, at group.Instant) group.Effects {
			p.apply(s, effects)
			return m.removeOffsetsOf(at, deleted)
		})
	}
}

// deletedAmong returns the topics that were deleted. It asks the metadata about those that are not in the catalog,
// because another broker may have created them. If that fails, OffsetFetch asks again about a name that is in use.
func (l *loader) deletedAmong(ctx context.Context, topics map[topicRef]bool) (deleted []topicRef) {
	c := l.p.c
	for t := range topics {
		if known := c.config.Catalog.ByName(t.name); known != nil && replica.SameID(known.ID, t.id) {
			continue
		}
		if gone, err := c.isDeleted(ctx, t, l.topics); err == nil && gone {
			deleted = append(deleted, t)
		}
	}
	return deleted
}
