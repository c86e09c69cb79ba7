package groupcoord

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/group"
)

// copiedEpoch is the group.Offset.LeaderEpoch of an offset that a mirror link has copied, and tells it from one that a
// client has committed. Clients are told -1, because the source's epochs mean nothing here.
const copiedEpoch = -2

// copyResult receives the outcome of CommitCopied.
type copyResult chan *kerr.Error

func (c copyResult) receive(r group.Reply) { c <- r.Err }

// CommitCopied commits offsets from another cluster. Where the group has an offset, replaces decides under the group's
// lock. The result is UNKNOWN_MEMBER_ID if there was something to commit and the group has members.
func (c *Coordinator) CommitCopied(
	id string, offsets []group.PartitionOffset, replaces func(i int, local group.Offset, copied bool) bool,
) <-chan *kerr.Error {
	result := make(copyResult, 1)
	p, err := c.findForCommit(id)
	if err != nil {
		result <- err
		return result
	}
	now := c.config.Now().UnixMilli()
	p.Event(id, func(m *machine, at group.Instant) group.Effects {
		commit, empty := &group.Commit{Generation: -1}, m.summary().State == group.Empty.String()
		for i, o := range offsets {
			old, has := m.Committed(o.Partition)
			same := old.Offset == o.Offset.Offset && old.Metadata == o.Offset.Metadata && (!empty || !c.needsRenewal(old, now))
			if has && (same || !replaces(i, old, old.LeaderEpoch == copiedEpoch)) {
				continue
			}
			if len(o.Offset.Metadata) > math.MaxInt16 {
				result <- kerr.OffsetMetadataTooLarge
				return group.Effects{}
			}
			o.Offset.LeaderEpoch, o.Offset.Committed, o.Offset.Expires = copiedEpoch, now, -1
			if t := c.config.Catalog.ByName(o.Topic); t != nil {
				o.TopicID = t.ID
			}
			commit.Offsets = append(commit.Offsets, o)
		}
		if len(commit.Offsets) == 0 {
			result <- nil
			return group.Effects{}
		}
		if empty && m.Writing() { // replaces has not seen that write, which may be a client's commit
			result <- kerr.UnstableOffsetCommit
			return group.Effects{}
		}
		return m.Commit(at, result, commit)
	})
	return result
}

// needsRenewal reports whether a copied offset should be written again, so that it does not expire.
func (c *Coordinator) needsRenewal(o group.Offset, now int64) bool {
	return now-o.Committed >= min(c.config.Settings.OffsetsRetention/4, time.Hour).Milliseconds()
}

// RenewCopied keeps the copied offsets of some topics from expiring. It does not wait for its writes.
func (c *Coordinator) RenewCopied(topics map[string]bool) {
	now := c.config.Now().UnixMilli()
	due := func(offsets Offsets) (renewed []group.PartitionOffset) {
		const perCommit = 200 // fits into a batch even with the longest metadata; the next call renews more
		for p, o := range offsets {
			if topics[p.Topic] && o.LeaderEpoch == copiedEpoch && c.needsRenewal(o, now) && len(renewed) < perCommit {
				o.Committed = now
				renewed = append(renewed, group.PartitionOffset{Partition: p, Offset: o})
			}
		}
		return renewed
	}
	var ids []string
	c.ForEach(func(g Summary, offsets Offsets) {
		if len(due(offsets)) > 0 {
			ids = append(ids, g.ID)
		}
	})
	for _, id := range ids {
		if p, err := c.findForCommit(id); err == nil {
			p.Event(id, func(m *machine, at group.Instant) group.Effects {
				if m.Writing() { // a client may be replacing the copy
					return group.Effects{}
				}
				return m.Commit(at, make(copyResult, 1), &group.Commit{Generation: -1, Offsets: due(m.AllCommitted)})
			})
		}
	}
}

// CountCopied returns how many copied offsets the loaded groups have, by group and topic.
func (c *Coordinator) CountCopied() map[string]map[string]int {
	counts := map[string]map[string]int{}
	c.ForEach(func(g Summary, offsets Offsets) {
		for p, o := range offsets {
			if o.LeaderEpoch != copiedEpoch {
				continue
			}
			if counts[g.ID] == nil {
				counts[g.ID] = map[string]int{}
			}
			counts[g.ID][p.Topic]++
		}
	})
	return counts
}
