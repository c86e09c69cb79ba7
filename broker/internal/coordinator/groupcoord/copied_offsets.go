package groupcoord

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/group"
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
	// An offset that stands still is written again now and then, or it would expire while the source has it.
	now, renewAfter := c.config.Now().UnixMilli(), min(c.config.Settings.OffsetsRetention/4, time.Hour).Milliseconds()
	p.Event(id, func(m *machine, at group.Instant) group.Effects {
		commit, empty := &group.Commit{Generation: -1}, m.summary().State == group.Empty.String()
		for i, o := range offsets {
			old, has := m.Committed(o.Partition)
			same := old.Offset == o.Offset.Offset && old.Metadata == o.Offset.Metadata && (!empty || now-old.Committed < renewAfter)
			if has && (same || !replaces(i, old, old.LeaderEpoch == copiedEpoch)) {
				continue
			}
			if len(o.Offset.Metadata) > math.MaxInt16 {
				result <- kerr.OffsetMetadataTooLarge
				return group.Effects{}
			}
			o.Offset.LeaderEpoch, o.Offset.Committed, o.Offset.Expires = copiedEpoch, now, -1
			commit.Offsets = append(commit.Offsets, o)
		}
		if len(commit.Offsets) == 0 {
			result <- nil
			return group.Effects{}
		}
		return m.Commit(at, result, commit)
	})
	return result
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
