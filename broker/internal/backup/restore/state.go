package restore

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/quorum/recovery"
	"gregor/broker/internal/registry/model"
	"gregor/broker/internal/registry/store"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
)

// offsetValueVersion is the one that the group coordinator writes.
const offsetValueVersion = 3

// rewindGroups moves every group back to the first new record of each partition at most.
func (p *plan) rewindGroups() (err error) {
	byID := map[[16]byte]*topic{}
	for _, t := range p.topics {
		byID[t.id] = t
	}
	for id, records := range p.backup.Logs {
		switch id.Topic {
		case replica.OffsetsTopic:
			records, err = p.rewindOffsets(records)
		case replica.ShareStateTopic:
			records, err = p.rewindShareState(records, byID)
		}
		if p.backup.Logs[id] = records; err != nil {
			return fmt.Errorf("%s of the backup: %w", id, err)
		}
	}
	return nil
}

// rewindOffsets leaves out all members. One that outlived the old cluster could otherwise commit its old position. The
// groups themselves stay: a client joins again if its member is unknown, but gives up if its group is.
func (p *plan) rewindOffsets(records []backup.Record) (kept []backup.Record, err error) {
	for _, r := range records {
		key, err := group.ParseKey(r.Key)
		if err != nil {
			return nil, err
		}
		modern, err := grouprecord.ParseKey(r.Key)
		if err != nil {
			return nil, err
		}
		if describesGroup(modern.Type) {
			kept = append(kept, r)
		}
		if modern.Type.Streams() {
			p.streams[modern.Group] = true
		} else if key.Kind == group.GroupKind && hasStreamsMembers(r.Value) {
			p.streams[key.Group] = true
		}
		part := p.topic(key.Partition.Topic).partition(key.Partition.Number)
		if key.Kind != group.OffsetKind || part == nil {
			continue
		}
		var old kmsg.OffsetCommitValue
		if err := old.ReadFrom(r.Value); err != nil {
			return nil, fmt.Errorf("an offset of group %q: %w", key.Group, err)
		}
		if p.groups[key.Group] = true; old.Offset > part.End && old.Offset != part.earlier {
			p.rewound[key.Group], old.Metadata = true, "" // which may describe lost records
		}
		if old.Offset >= part.End {
			old.Offset = p.caughtUp(part)
		}
		// The offsets of a group without members expire by their timestamps.
		value := kmsg.OffsetCommitValue{Version: offsetValueVersion, Offset: old.Offset, LeaderEpoch: replica.NoEpoch,
			Metadata: old.Metadata, CommitTimestamp: p.made.UnixMilli()}
		kept = append(kept, backup.Record{Timestamp: value.CommitTimestamp, Key: r.Key, Value: value.AppendTo(nil)})
	}
	return kept, nil
}

// caughtUp returns the offset of a group that has read all records. Before the skipped offsets it would seem to lag.
// It stays there only if missing records of the partition may come back.
func (p *plan) caughtUp(part *partition) int64 {
	if slices.Contains(p.incomplete, part.Partition.String()) {
		return part.End
	}
	return max(part.End, part.next)
}

// describesGroup reports whether a consumer, share or streams group has such a record also while it has no members.
func describesGroup(t grouprecord.Type) bool {
	switch t {
	case grouprecord.ConsumerGroupType, grouprecord.ConsumerTargetEpochType,
		grouprecord.ShareGroupType, grouprecord.ShareTargetEpochType, grouprecord.SharePartitionsType,
		grouprecord.StreamsGroupType, grouprecord.StreamsTargetEpochType, grouprecord.StreamsTopologyType:
		return true
	}
	return false
}

func (p *plan) rewindShareState(records []backup.Record, byID map[[16]byte]*topic) (kept []backup.Record, err error) {
	entries := make([]*sharestate.Entry, len(records))
	for i, r := range records {
		if entries[i], err = sharestate.Decode(sharestate.Record{Key: r.Key, Value: r.Value}); err != nil {
			return nil, err
		}
	}
	end := func(k sharestate.Key) (int64, bool) {
		part := byID[k.TopicID].partition(k.Partition)
		if part == nil {
			return 0, false
		}
		p.groups[k.Group] = true
		if part.exact {
			return sharestate.NothingLost, true
		}
		return part.End, true
	}
	for _, r := range sharestate.Rewind(entries, end) {
		kept = append(kept, backup.Record{Timestamp: p.made.UnixMilli(), Key: r.Key, Value: r.Value})
	}
	return kept, nil
}

// skipIDs passes over the producer ids and schema ids that segments from after the backup may have.
func (p *plan) skipIDs() (err error) {
	tree := p.backup.Tree
	if tree[meta.ProducerIDBlockPath], err = recovery.SkipProducerIDs(tree[meta.ProducerIDBlockPath]); err != nil {
		return err
	}
	schemas := model.NewState()
	if part := p.topic(replica.SchemasTopic).partition(0); part != nil {
		for i, r := range p.backup.Logs[part.Partition] {
			_ = schemas.Apply(int64(i), 0, model.Record{Key: r.Key, Value: r.Value}) // the registry reports it when it loads
		}
	}
	p.subjects = schemas.Stats().Subjects
	return store.SkipIDs(tree, schemas)
}
