package sharefetch

import (
	"slices"

	"gregor/broker/internal/records/sharefetch/sharepartition"
	"gregor/broker/internal/records/unfinished"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
)

// SkipDeleted moves a group up to the log start of p, as its next fetch would. It does not wait for the result.
func (h *Handler) SkipDeleted(group string, p *replica.Partition) {
	s, err := h.sharePartition(group, p)
	if err != nil {
		return // the group stays behind the log start, so the caller comes again
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refresh() == nil {
		s.abandoned = s.abandoned || !h.sessions.HasGroup(group)
		s.settle()
	}
}

func (s *sharePartition) countLoss(reason unfinished.Reason, lost sharepartition.Lost) {
	s.handler.config.Losses.Add(s.key.Group, s.partition, reason, lost.First, lost.Records)
}

// withoutSkipped leaves the offsets that a restore has skipped out of a loss that ends before the given offset.
func (s *sharePartition) withoutSkipped(lost sharepartition.Lost, end int64) sharepartition.Lost {
	if lost.Records > 0 {
		skips := s.partition.Log.Skips()
		lost.Records = min(lost.Records, skips.Count(lost.First, end))
		lost.First = skips.Next(lost.First)
	}
	return lost
}

// countBeforeStart counts the jobs that the group of a queue misses by beginning at start. For other groups it is
// normal to begin in the middle of a topic.
func (s *sharePartition) countBeforeStart(start int64) {
	settings := s.handler.config.Groups.Share(s.key.Group)
	switch {
	case slices.Contains(s.partition.Topic.Config().RetentionGroups, s.key.Group):
		first := s.partition.Log.StartOffset() // earlier records were counted when they were deleted
		s.countLoss(unfinished.BeforeStart, s.withoutSkipped(sharepartition.Lost{First: first, Records: start - first}, start))
	case settings.DeadLetterTopic != "" && settings.Reset.Strategy == config.ResetEarliest:
		s.countLoss(unfinished.BeforeStart, s.withoutSkipped(sharepartition.Lost{Records: start}, start))
	}
}

// countAbsent counts offsets that the group has passed because the log has no batch for them.
func (s *sharePartition) countAbsent(lost sharepartition.Lost) {
	lost = s.withoutSkipped(lost, lost.First+lost.Records)
	switch {
	case lost.Records == 0:
	case s.compacted():
		s.countLoss(unfinished.Compacted, lost)
	default:
		s.countLoss(unfinished.Missing, lost)
	}
}

func (s *sharePartition) compacted() bool { return s.partition.Topic.Config().CleanupPolicy.Compact }

// nextOffset is the machine's NextOffset, but also reports false while the group waits at missing offsets.
func (s *sharePartition) nextOffset() (int64, bool) {
	offset, ok := s.machine.NextOffset()
	return offset, ok && offset < s.partition.Log.FirstMissing(offset)
}

// followLogStart gives up the records below the log start, except those whose files may be put back.
func (s *sharePartition) followLogStart() {
	l := s.partition.Log
	start := min(l.StartOffset(), l.FirstMissing(s.machine.StartOffset()))
	effects := s.machine.MoveLogStart(start)
	effects.Deleted = s.withoutSkipped(effects.Deleted, start)
	s.apply(effects)
}
