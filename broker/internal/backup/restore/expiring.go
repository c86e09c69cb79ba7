package restore

import (
	"context"
	"io"
	"slices"
	"time"

	"gregor/broker/internal/backup/extents"
	"gregor/internal/meta"
	"gregor/log/batch"
)

// findExpiring finds the topics that have records beyond their retention on the restored broker. Whether those are
// deleted at once depends on where the new segments end.
func (p *plan) findExpiring(ctx context.Context) error {
	dynamic, err := p.backup.Tree.Config(meta.DefaultBrokerConfigPath)
	if err != nil || p.NoRetention {
		return err
	}
	topics := slices.DeleteFunc(slices.Clone(p.topics), func(t *topic) bool { return !t.expires() })
	expires := make([]bool, len(topics))
	err = p.inParallel(ctx, "Checking retention", len(topics), func(i int) error {
		t := topics[i]
		// Unless the topic or the cluster sets a limit, keepRetention has found the new default to be no shorter.
		limit := func(key string, old, now int64) int64 {
			if t.config[key] == "" && dynamic["log."+key] == "" {
				return now
			}
			return old
		}
		expires[i] = slices.ContainsFunc(t.partitions, func(part *partition) bool {
			ms := limit("retention.ms", part.old.RetentionMs, p.Settings.Defaults.RetentionMs)
			bytes := limit("retention.bytes", part.old.RetentionBytes, p.Settings.Defaults.RetentionBytes)
			return bytes > 0 && part.size() > bytes || ms > 0 && p.made.Sub(p.oldest(ctx, part)).Milliseconds() > ms
		})
		return nil
	})
	for i, t := range topics {
		if expires[i] {
			p.expiring = append(p.expiring, t.name)
		}
	}
	return err
}

func (part *partition) size() int64 {
	return sizeOf(part.Segments) + part.Extents(part.LocalStart()).Bytes()
}

// oldest returns the time of the first segment or batch of a partition, or the present if it has none.
func (p *plan) oldest(ctx context.Context, part *partition) time.Time {
	if len(part.Segments) > 0 {
		return time.UnixMilli(part.Segments[0].Segment.MaxTimestamp)
	}
	stored := part.Extents(part.Start)
	i := slices.IndexFunc(stored, func(e extents.Extent) bool { return e.Size > batch.HeaderSize })
	if i < 0 {
		return p.made
	}
	if timestamp := p.firstTimestamp(ctx, stored[i]); timestamp >= 0 {
		return time.UnixMilli(timestamp)
	}
	return time.Unix(int64(stored[i].Pack.Time), 0) // which can be much later, as after a rewrite
}

// firstTimestamp returns -1 if the first batch has none, or cannot be read. The download reports the latter.
func (p *plan) firstTimestamp(ctx context.Context, e extents.Extent) int64 {
	body, err := p.store.Get(ctx, e.Pack.Key(), int64(e.Pos), batch.HeaderSize)
	if err != nil {
		return -1
	}
	defer body.Close()
	header, _ := io.ReadAll(body) // a short one is no entry
	entry, err := batch.ReadEntry(header)
	if err != nil {
		return -1
	}
	return entry.MaxTimestamp
}
