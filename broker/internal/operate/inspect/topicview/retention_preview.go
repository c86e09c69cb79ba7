package topicview

import (
	"context"
	"maps"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/maintenance"
	"gregor/internal/protocol"
	"gregor/log"
)

// retentionQuestion is answered for the partitions that a broker leads.
const retentionQuestion = relay.Question[protocol.RetentionChange, protocol.RetentionEffect]("topics.retention.led")

// PreviewRetention returns what new settings would delete. It needs the right to make the change.
func PreviewRetention(ctx context.Context, c relay.Caller, change protocol.RetentionChange) (protocol.RetentionEffect, error) {
	var sum protocol.RetentionEffect
	replies, _, err := relay.AskAll(ctx, c, retentionQuestion, change) // a silent broker leaves partitions unexamined
	for _, reply := range replies {
		e := reply.Value
		sum.Partitions = max(sum.Partitions, e.Partitions)
		sum.Examined += e.Examined
		sum.Records += e.Records
		sum.Deleted += e.Deleted
		sum.Bytes += e.Bytes
		sum.Older += e.Older
		sum.Scheduled = sum.Scheduled || e.Scheduled
	}
	return sum, err
}

func (l *local) previewRetention(
	ctx context.Context, req api.Request, change protocol.RetentionChange,
) (e protocol.RetentionEffect, err error) {
	topics, err := l.affectedBy(req, change)
	_, changesAge := change.Values["retention.ms"]
	for _, t := range topics {
		overrides, changed := overridesAfter(t, change)
		if !changed {
			continue
		}
		for _, p := range t.Announced() {
			e.Partitions++
			// The store has segments that the log does not know.
			if p.CheckLeader() != nil || t.Config().RemoteStorageEnable {
				continue
			}
			if preview, err := l.Maintenance.PreviewRetention(ctx, p, overrides); err == nil {
				l.addPreview(&e, p, preview, change.Topic != "" && changesAge)
			}
		}
	}
	return e, err
}

func (l *local) affectedBy(req api.Request, change protocol.RetentionChange) ([]*replica.Topic, error) {
	if change.Topic != "" {
		t, err := l.find(req, api.AlterConfigs, change.Topic)
		if err != nil {
			return nil, err
		}
		return []*replica.Topic{t}, nil
	}
	if err := req.Check(api.AlterConfigs, api.Cluster()); err != nil {
		return nil, err
	}
	return l.Catalog.Unsorted(), nil
}

// overridesAfter treats a new default like a key of each topic that inherits it.
func overridesAfter(t *replica.Topic, change protocol.RetentionChange) (overrides map[string]string, changed bool) {
	overrides = map[string]string{}
	maps.Copy(overrides, t.Overrides())
	for key, value := range change.Values {
		if _, own := overrides[key]; change.Topic == "" && (own || !t.Config().CleanupPolicy.Delete) {
			continue
		}
		changed = true
		if value == nil {
			delete(overrides, key)
		} else {
			overrides[key] = *value
		}
	}
	return overrides, changed
}

// addPreview adds one partition. Finding the older records that stay reads from the disk, so it is done only on request.
func (l *local) addPreview(e *protocol.RetentionEffect, p *replica.Partition, preview maintenance.Preview, older bool) {
	start, end, skips := p.Log.StartOffset(), p.Log.HighWatermark(), p.Log.Skips()
	kept := min(max(preview.Start, start), end)
	e.Examined++
	e.Records += skips.Count(start, end)
	e.Deleted += skips.Count(start, kept)
	e.Bytes += preview.Bytes
	e.Scheduled = e.Scheduled || preview.Config.RetentionSchedule != ""
	age := maintenance.Limits(preview.Config).Ms
	if !older || age < 0 {
		return
	}
	first, found, err := p.Log.SearchTimestamp(max(l.Now().UnixMilli()-age, 0), log.ToHighWatermark)
	if !found {
		first.Offset = end
	}
	if err == nil && first.Offset > kept {
		e.Older += skips.Count(kept, first.Offset)
	}
}
