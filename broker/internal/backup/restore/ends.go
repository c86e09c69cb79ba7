package restore

import (
	"fmt"
	"io"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/replication/lostend"
	"gregor/internal/config/systemtopic"
	"gregor/internal/problem/advice"
	"gregor/log"
)

// This file keeps the offsets of lost records from being used again. A reader that keeps its own position would skip
// the new records there without an error.

// maxPosition leaves room above an offset that a group has committed, which can be any number.
const maxPosition = 1 << 53

// noteEnds notes how far a backup knows the logs. Readers know a topic by its name, so the id of the topic may differ.
func (p *plan) noteEnds(b *backup.Backup) {
	for id, l := range b.Partitions {
		p.topic(id.Topic).partition(id.Index).reach(l.To)
	}
	for _, old := range b.Tiered {
		p.topic(old.Topic).partition(old.Index).reach(old.LocalStart)
	}
	restored := b.Tree.RestoredEnds()
	for _, t := range p.topics {
		for _, part := range t.partitions {
			part.earlier = max(part.earlier, restored.Of(t.id, part.Index))
			part.reach(part.earlier)
		}
	}
}

// noteNewerTopics finds the topics of which a later backup has partitions that the restore does not bring back.
func (p *plan) noteNewerTopics(later *backup.Backup) error {
	topics, err := later.Tree.Topics()
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		last := int32(len(topics[name].Replicas) - 1)
		if systemtopic.Named(name) == nil && p.topic(name).partition(last) == nil {
			p.newer = append(p.newer, name)
		}
	}
	return err
}

// describeOffsets says which offsets are skipped, and where that may not be enough.
func (p *plan) describeOffsets(out io.Writer) {
	const consequence = "readers that keep their own position skip new records; reset those"
	if len(p.skipping) > 0 {
		fmt.Fprintf(out, "These topics skip at least a million offsets, to pass those of lost records: %s.\n",
			listed(p.skipping))
		fmt.Fprintln(out, advice.SkippedOffsets)
	}
	if len(p.unknownEnds) > 0 {
		fmt.Fprintf(out, "The backup does not know where these topics ended: %s. If a partition had more than %d "+
			"offsets, %s.\n", listed(p.unknownEnds), lostend.BeyondUnknown(0), consequence)
	}
	if len(p.newer) > 0 {
		fmt.Fprintf(out, "These topics, or some of their partitions, are newer than the moment: %s. If you create "+
			"them again, they begin at offset 0, and %s.\n", listed(p.newer), consequence)
	}
}

// noteOffsets notes how far the groups have read. A record that does not parse fails a later step.
func (p *plan) noteOffsets() {
	for id, records := range p.backup.Logs {
		if id.Topic != systemtopic.Offsets {
			continue
		}
		for _, r := range records {
			var value kmsg.OffsetCommitValue
			if key, err := group.ParseKey(r.Key); err == nil && key.Kind == group.OffsetKind && value.ReadFrom(r.Value) == nil {
				p.topic(key.Partition.Topic).partition(key.Partition.Number).reach(value.Offset)
			}
		}
	}
}

// reach notes that the offsets below end have been used. It does nothing if part is nil.
func (part *partition) reach(end int64) {
	if part != nil {
		part.used = max(part.used, min(end, maxPosition))
	}
}

// mayLackEnd reports whether readers can have seen offsets of a partition that the restore does not bring back.
func (p *plan) mayLackEnd(t *topic, part *partition) bool {
	if internal := systemtopic.Named(t.name); internal != nil && internal.Internal {
		return false
	}
	if t.wasMirror { // a new link copies the same records to the same offsets
		return false
	}
	return !p.cleanStop || !t.continuous || part.Stored != nil && !part.exact
}

// passLostEnds decides where the logs continue, and leaves that for the next restore, whose backup may end earlier.
func (p *plan) passLostEnds() error {
	p.noteOffsets()
	ends := backup.Ends{}
	for _, t := range p.topics {
		unknown := !t.continuous && !t.tiered && systemtopic.Named(t.name) == nil
		for _, part := range t.partitions {
			if !p.mayLackEnd(t, part) {
				continue
			}
			if ends[t.id] == nil {
				ends[t.id] = make([]int64, len(t.partitions))
			}
			part.next = lostend.Beyond(max(part.used, part.End))
			if unknown {
				part.next = lostend.BeyondUnknown(max(part.used, part.End))
			}
			ends[t.id][part.Index] = part.next
		}
		if ends[t.id] == nil || systemtopic.Named(t.name) != nil {
			continue
		}
		p.skipping = append(p.skipping, t.name)
		if unknown {
			p.unknownEnds = append(p.unknownEnds, t.name)
		}
	}
	p.backup.Tree.SetRestoredEnds(ends)
	return nil
}

// passLostEnd completes the log of a partition.
func (part *partition) passLostEnd(l *log.Log) error {
	if part.next <= l.EndOffset() {
		return nil
	}
	return lostend.Pass(l, l.Follow(math.MaxInt32), part.epoch, part.next)
}
