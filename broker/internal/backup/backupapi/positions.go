package backupapi

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/mirror/progress"
	"gregor/broker/internal/records/delivery"
	"gregor/broker/internal/records/delivery/deliverystate"
	"gregor/broker/internal/records/delivery/timetable"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
)

// positions is how far the readers of a topic were at a moment. A group that had read everything is placed after the
// skipped offsets, where it has no lag.
type positions struct {
	reader  *topicReader
	topicID [16]byte // of the deleted topic

	groups     map[string][]position
	deliveries map[int32]timetable.Cursor
	err        error // why some are missing
}

// position is that of a group in one partition.
type position struct {
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Metadata  []byte `json:"metadata,omitempty"`
	// Share takes the place of the offset for a share group.
	Share *progress.Share `json:"share,omitempty"`
}

// readPositions returns as many as it can read, because the records are worth restoring without them.
func (r *topicReader) readPositions(ctx context.Context, b *backup.Backup) *positions {
	node, err := meta.DecodeTopic(b.Tree[meta.TopicPath(r.asked.Topic)])
	p := &positions{reader: r, topicID: node.ID, groups: map[string][]position{}, deliveries: map[int32]timetable.Cursor{}}
	for topic, add := range map[string]func([]backup.Record) error{
		systemtopic.Offsets: p.addOffsets, systemtopic.ShareState: p.addShares, systemtopic.Delivery: p.addDeliveries,
	} {
		failure := restore.ReadState(ctx, r.store, b, topic, add)
		r.backups.ReportDamage(ctx, failure)
		err = cmp.Or(err, failure)
		for _, behind := range b.Moment.Behind {
			if behind.Topic == topic && err == nil {
				err = fmt.Errorf("the backup of %s was behind at that moment", behind)
			}
		}
	}
	p.err = err
	return p
}

// end returns the offset after the restored records of a partition.
func (p *positions) end(partition int32) (end int64, exists bool) {
	all := p.reader.topic.Partitions
	if partition < 0 || int(partition) >= len(all) {
		return 0, false
	}
	return all[partition].End, true
}

func (p *positions) place(partition int32, offset int64) int64 {
	end, _ := p.end(partition)
	if offset < end || end == 0 { // a partition that the moment lacks skips nothing
		return min(offset, end)
	}
	return p.reader.nextOffset(partition)
}

func (p *positions) addOffsets(records []backup.Record) error {
	for _, r := range records {
		key, err := group.ParseKey(r.Key)
		if err != nil {
			return err
		}
		n := key.Partition.Number
		if _, exists := p.end(n); !exists || key.Kind != group.OffsetKind || key.Partition.Topic != p.reader.asked.Topic {
			continue
		}
		var value kmsg.OffsetCommitValue
		if err := value.ReadFrom(r.Value); err != nil {
			return err
		}
		found := position{Partition: n, Offset: p.place(n, value.Offset), Metadata: []byte(value.Metadata)}
		p.groups[key.Group] = append(p.groups[key.Group], found)
	}
	return nil
}

func (p *positions) addShares(records []backup.Record) error {
	var entries []*sharestate.Entry
	for _, r := range records {
		entry, err := sharestate.Decode(sharestate.Record{Key: r.Key, Value: r.Value})
		if err != nil {
			return err
		}
		if entry.Key.TopicID == p.topicID {
			entries = append(entries, entry)
		}
	}
	for key, state := range sharestate.StatesAfter(entries) {
		if end, exists := p.end(key.Partition); exists {
			share := progress.NewShare(p.reader.asked.Topic, key.Partition, state).Below(end)
			share.Start = p.place(key.Partition, share.Start)
			p.groups[key.Group] = append(p.groups[key.Group], position{Partition: key.Partition, Share: &share})
		}
	}
	return nil
}

func (p *positions) addDeliveries(records []backup.Record) error {
	for _, r := range records {
		var key deliverystate.Key
		var value deliverystate.Value
		if err := cmp.Or(json.Unmarshal(r.Key, &key), json.Unmarshal(r.Value, &value)); err != nil {
			return err
		}
		end, exists := p.end(key.Partition)
		if !exists || key.TopicID != controller.FormatID(p.topicID) {
			continue
		}
		cursor, _, err := delivery.Delivered(value)
		if err != nil {
			return err
		}
		p.deliveries[key.Partition] = cursor.Below(end)
	}
	return nil
}
