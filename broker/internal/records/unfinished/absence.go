package unfinished

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/maintenance"
	"gregor/internal/problem"
	"gregor/internal/protocol"
)

// A group that stays away for offsets.retention.minutes can lose its offsets or, if the topic waits for it, hold
// records without limit. The coordinator knows the time, and the leader knows whether there is anything to read.

// expiringOffset is a committed offset near the end of its retention. The names are short because there can be many.
type expiringOffset struct {
	Group     string `json:"g"`
	Topic     string `json:"t"`
	Partition int32  `json:"p"`
	Offset    int64  `json:"o"`
	ExpiresMs int64  `json:"e"`
	// Waived says that the time has passed, and that the offset stays because the topic waits for the group.
	Waived bool `json:"w,omitempty"`
}

// absence is what is at stake in a topic that a group has not used for long.
type absence struct {
	// Unread counts the records behind the offsets that expire, the first of them at ExpiresMs.
	Unread    int64 `json:"unread,omitempty"`
	ExpiresMs int64 `json:"expires_ms,omitempty"`
	// Held counts the bytes that the topic keeps for the group beyond its retention.
	Held int64 `json:"held,omitempty"`
}

// expiringOffsets returns those of this coordinator in the partitions that a broker leads.
func (w *Watcher) expiringOffsets(leader int32) (all []expiringOffset) {
	now := w.Now()
	w.Groups.ViewAll(func(v groupcoord.View) {
		for at, e := range v.Expiries() {
			t := w.Catalog.ByName(at.Topic)
			switch {
			case t == nil || t.Partition(at.Number) == nil || t.Partition(at.Number).Leadership().Leader != leader:
				continue
			case t.Config().Mirror != "": // its groups run at the source
				continue
			case !e.Waived && w.isAbandoned(v.Summary()):
				continue
			case e.Waived && e.At.After(now):
				continue
			case e.Waived && strings.HasPrefix(v.ID(), protocol.ReplayGroupPrefix): // its queue reports the dead letters
				continue
			}
			all = append(all, expiringOffset{v.ID(), at.Topic, at.Number, e.Offset, e.At.UnixMilli(), e.Waived})
		}
	})
	return all
}

// judgeExpiringOffsets returns what is at stake in the partitions that this broker leads.
func (w *Watcher) judgeExpiringOffsets(
	ctx context.Context, offsets []expiringOffset, search func(lag.Position) lag.NextRecord,
) map[subscription]absence {
	found := map[subscription]absence{}
	for _, o := range offsets {
		t := w.Catalog.ByName(o.Topic)
		if t == nil || !leads(t.Partition(o.Partition)) || o.Offset < 0 {
			continue
		}
		p, key := t.Partition(o.Partition), subscription{t, o.Group}
		first, end := max(o.Offset, p.Log.StartOffset()), p.Log.LastStable()
		if first >= end {
			continue
		}
		a := found[key]
		if o.Waived {
			a.Held += w.heldBytes(ctx, p, o.Group)
		} else if next := search(lag.Position{Partition: p, Offset: first}); next.Offset < end {
			a.Unread += p.Log.Skips().Count(next.Offset, end)
			a.ExpiresMs = min(cmp.Or(a.ExpiresMs, math.MaxInt64), o.ExpiresMs)
		}
		if a != (absence{}) {
			found[key] = a
		}
	}
	return found
}

// heldBytes returns what a group keeps of p beyond the retention.
func (w *Watcher) heldBytes(ctx context.Context, p *replica.Partition, group string) int64 {
	f, _ := w.Maintenance.Forecast(ctx, p) // retention reports a log that cannot be read
	i := slices.IndexFunc(f.Holds, func(h maintenance.Hold) bool { return h.Group == group })
	if i < 0 || f.Holds[i].Basis == maintenance.OffsetUnknown {
		return 0
	}
	return f.HeldBytes(f.Holds[i])
}

// absenceProblems returns the problems of a group that has been away for long.
func (s status) absenceProblems(group string) (problems []problem.Problem) {
	if records, topics := s.sum(func(f finding) int64 { return f.Unread }); records > 0 {
		expires := int64(math.MaxInt64)
		for _, f := range s.findings {
			if f.Unread > 0 {
				expires = min(expires, f.ExpiresMs)
			}
		}
		when := time.UnixMilli(expires).UTC().Format("2006-01-02 15:04 MST")
		problems = append(problems, problem.Problem{
			Kind: problem.OffsetsExpiring, Subject: problem.Group(group), Detail: topics,
			Cause: fmt.Sprintf("the unused offsets of group %s expire at %s, and it has not read %s",
				prose.Quote(group), when, prose.Count(records, "record")),
			Fix: "start its consumers, add the group to gregor.retention.groups unless the topic is compacted, " +
				"or delete the group if nobody needs it",
		})
	}
	if bytes, topics := s.sumAs(prose.Bytes, func(f finding) int64 { return f.Held }); bytes > 0 {
		problems = append(problems, problem.Problem{
			Kind: problem.GroupHoldsRecords, Subject: problem.Group(group), Detail: topics,
			Cause: fmt.Sprintf("group %s has been away for longer than offsets.retention.minutes, "+
				"and holds %s beyond the retention", prose.Quote(group), prose.Bytes(bytes)),
			Fix: "start its consumers, or remove the group from the topic's gregor.retention.groups if nobody needs it",
		})
	}
	return problems
}
