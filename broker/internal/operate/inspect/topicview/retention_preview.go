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
const retentionQuestion = relay.Question[protocol.RetentionChange, ledEffect]("topics.retention.led")

// ledEffect counts offsets. For the change of one topic, Bounds lets the asker count the records among them.
type ledEffect struct {
	protocol.RetentionEffect
	Bounds map[int32]retentionBounds `json:"bounds"`
}

// retentionBounds are the first offset of a partition that stays, the first one within the new age, and its end.
type retentionBounds struct{ Kept, Recent, End int64 }

// PreviewRetention returns what new settings would delete. It needs the right to make the change.
func PreviewRetention(ctx context.Context, c relay.Caller, change protocol.RetentionChange) (protocol.RetentionEffect, error) {
	var sum protocol.RetentionEffect
	bounds := map[int32]retentionBounds{}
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
		maps.Copy(bounds, e.Bounds)
	}
	if sum.Records > 0 {
		sum.AtMost = change.Topic == "" || !countRecords(ctx, c, change.Topic, bounds, &sum)
	}
	return sum, err
}

// countRecords replaces the offsets in e with the records that a consumer gets. It reports whether they can be counted.
func countRecords(
	ctx context.Context, c relay.Caller, topic string, bounds map[int32]retentionBounds, e *protocol.RetentionEffect,
) bool {
	counted := true
	below := func(bound func(retentionBounds) int64) (sum int64) {
		if !counted {
			return 0
		}
		q := protocol.CountQuery{Topic: topic, Below: map[int32]int64{}}
		for partition, b := range bounds {
			q.Below[partition] = bound(b)
		}
		counts, err := relay.Ask(ctx, c, c.Cluster().Self, protocol.CountRecords, q)
		counted = err == nil && len(counts) == len(bounds)
		for _, n := range counts {
			sum += n
		}
		return sum
	}
	all := below(func(b retentionBounds) int64 { return b.End })
	deleted := below(func(b retentionBounds) int64 { return b.Kept })
	old := below(func(b retentionBounds) int64 { return b.Recent })
	if counted {
		e.Records, e.Deleted, e.Older = all, deleted, max(old-deleted, 0)
	}
	return counted
}

func (l *local) previewRetention(
	ctx context.Context, req api.Request, change protocol.RetentionChange,
) (e ledEffect, err error) {
	e.Bounds = map[int32]retentionBounds{}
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
			preview, err := l.Maintenance.PreviewRetention(ctx, p, overrides)
			if err != nil {
				continue
			}
			bounds := l.addPreview(&e.RetentionEffect, p, preview, change.Topic != "" && changesAge)
			if change.Topic != "" {
				e.Bounds[p.Index] = bounds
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

// addPreview adds one partition. Finding the older records that stay reads from the disk, so it is done only on
// request.
func (l *local) addPreview(
	e *protocol.RetentionEffect, p *replica.Partition, preview maintenance.Preview, older bool,
) retentionBounds {
	start, end, skips := p.Log.StartOffset(), p.Log.HighWatermark(), p.Log.Skips()
	kept := min(max(preview.Start, start), end)
	e.Examined++
	e.Records += skips.Count(start, end)
	e.Deleted += skips.Count(start, kept)
	e.Bytes += preview.Bytes
	e.Scheduled = e.Scheduled || preview.Config.RetentionSchedule != ""
	age := maintenance.Limits(preview.Config).Ms
	bounds := retentionBounds{Kept: kept, Recent: kept, End: end}
	if !older || age < 0 {
		return bounds
	}
	first, found, err := p.Log.SearchTimestamp(max(l.Now().UnixMilli()-age, 0), log.ToHighWatermark)
	if !found {
		first.Offset = end
	}
	if err == nil && first.Offset > kept {
		e.Older += skips.Count(kept, first.Offset)
		bounds.Recent = first.Offset
	}
	return bounds
}
