package topicview

import (
	"fmt"
	"math"
	"slices"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/storage/maintenance"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/internal/protocol/topickey"
	"gregor/log"
)

// clockSkew is how far ahead a producer's clock may be, in milliseconds, without a warning.
const clockSkew = 60_000

func (n *narrator) addWarnings(p *protocol.PartitionPlan) {
	if n.settings.Problem != "" {
		warn(p, "The stored settings are not valid, so not all of them are in effect: %s.", n.settings.Problem)
	}
	if n.Paused {
		warn(p, "Retention and compaction are paused until the broker has read all settings from the cluster's metadata, "+
			"or until you repeat a lost change that %s names.", advice.Command("health"))
	}
	if n.Failure != nil {
		warn(p, "The last retention check failed: %v.", n.Failure)
	}
	if c := n.Compaction; c != nil {
		switch c.State {
		case maintenance.CompactionDisabled:
			warn(p, "Nothing is compacted, because log.cleaner.enable is false.")
		case maintenance.CompactionFailed:
			warn(p, "The last compaction failed, and will be tried again: %v.", c.Failure)
		case maintenance.CompactionDamaged:
			warn(p, "Compaction has stopped: %v. %s repairs it, or says what to do.",
				c.Failure, advice.Command("cluster scrub"))
		}
	}
	future := func(s log.SegmentForecast) bool {
		kept := s.Verdict == maintenance.KeepUndelivered || s.Verdict == maintenance.KeepUnfinished
		byAge := s.Verdict == log.KeepFuture || kept && n.limits.Ms >= 0
		return byAge && s.NewestMs-n.now > clockSkew
	}
	if i := slices.IndexFunc(n.Segments, future); i >= 0 {
		s := n.Segments[i]
		warn(p, "Segment %d has a record dated %s in the future, so neither it nor a later segment expires "+
			"before then. Set message.timestamp.after.max.ms to reject such records.",
			s.Base, prose.Millis(s.NewestMs-n.now))
	}
}

// policy describes the settings that decide what is kept.
func (n *narrator) policy() (sentences []string) {
	say := func(format string, args ...any) { sentences = append(sentences, fmt.Sprintf(format, args...)) }
	cite := func(key string) string { return fmt.Sprintf("(%s, %s)", key, n.settings.Find(key).Origin()) }
	switch policy := n.Config.CleanupPolicy; {
	case !policy.Delete && !policy.Compact:
		say("Nothing is deleted or compacted, because the cleanup policy is empty %s.", cite("cleanup.policy"))
	case !policy.Delete:
		say("The topic is compacted, and nothing is deleted for its age or size %s.", cite("cleanup.policy"))
	case n.limits.Ms >= 0:
		say("A segment is deleted %s after its newest record %s.", prose.Millis(n.limits.Ms), cite("retention.ms"))
	default:
		say("No segment is deleted for its age %s.", cite("retention.ms"))
	}
	if n.limits.Bytes >= 0 {
		say("A segment is deleted once the newer ones of its partition hold %s %s.",
			prose.Bytes(n.limits.Bytes), cite("retention.bytes"))
	}
	if n.Config.Archive && n.Config.CleanupPolicy.Delete {
		say("A segment is archived before it is deleted %s.", cite(topickey.Archive))
	}
	if line := n.Config.RetentionSchedule; line != "" && n.Config.CleanupPolicy.Delete {
		say("Retention runs only on the schedule %s %s.", prose.Quote(line), cite(topickey.RetentionSchedule))
	}
	if d := n.Disk; d.DeletePercent > 0 {
		say("While the disk is over %d%% full, closed segments older than %s may be deleted earlier (gregor.disk.delete.percent).",
			d.DeletePercent, prose.Millis(d.DeleteKeepMs))
	}
	if n.Compaction == nil {
		return sentences
	}
	say("A partition is compacted when more than %s of it is dirty %s.",
		percent(n.Config.MinCleanableDirtyRatio), cite("min.cleanable.dirty.ratio"))
	if lag := n.Config.MinCompactionLagMs; lag > 0 {
		say("Records are not compacted for %s %s.", prose.Millis(lag), cite("min.compaction.lag.ms"))
	}
	if lag := n.Config.MaxCompactionLagMs; lag < math.MaxInt64 {
		say("A dirty record that is %s old starts a compaction %s.", prose.Millis(lag), cite("max.compaction.lag.ms"))
	}
	return sentences
}

// summary says what happens next.
func (n *narrator) summary() (sentences []string) {
	if text := n.nextDeletion(); text != "" {
		sentences = append(sentences, text)
	}
	if !n.NextRun.IsZero() && n.Config.CleanupPolicy.Delete && n.Segments[0].Verdict != maintenance.KeepUntilRun {
		sentences = append(sentences, "Expired segments wait for the next scheduled run"+n.nextRun()+".")
	}
	if text := n.nextCompaction(); text != "" {
		sentences = append(sentences, text)
	}
	if len(n.Deleted) > 0 {
		var bytes int64
		for _, d := range n.Deleted {
			bytes += d.Bytes
		}
		sentences = append(sentences, fmt.Sprintf("The disk still holds %s of %s.",
			prose.Bytes(bytes), prose.Count(len(n.Deleted), "deleted segment")))
	}
	return append([]string{}, sentences...)
}

func (n *narrator) nextDeletion() string {
	due, bytes := 0, int64(0)
	for ; due < len(n.Segments) && n.Segments[due].Verdict.Deletes(); due++ {
		bytes += n.Segments[due].Bytes
	}
	switch oldest := n.Segments[0]; {
	case due > 0:
		when := "is due " + n.when(n.NextCheck.UnixMilli())
		if n.Paused {
			when = "follows the pause"
		}
		return fmt.Sprintf("The next retention check %s, and deletes %s with %s.",
			when, prose.Count(due, "segment"), prose.Bytes(bytes))
	case n.Config.RemoteStorageEnable: // the oldest segment may not be a local one
		return ""
	case oldest.Verdict == log.KeepEmpty:
		return "There are no records."
	case oldest.Verdict == log.KeepUnlimited && n.Compaction != nil:
		return ""
	default:
		return "The oldest segment stays for now. " + n.verdict(oldest)
	}
}

func (n *narrator) nextCompaction() string {
	c := n.Compaction
	if c == nil {
		return ""
	}
	switch c.State {
	case maintenance.CompactionRunning:
		return "Compaction is running."
	case maintenance.CompactionDirty:
		return fmt.Sprintf("Compaction is due, because %s of the log is dirty.", percent(c.Ratio()))
	case maintenance.CompactionOverdue:
		return "Compaction is due, because a dirty record is older than max.compaction.lag.ms."
	case maintenance.CompactionWaiting:
		text := fmt.Sprintf("Compaction waits, because %s of the log is dirty and min.cleanable.dirty.ratio "+
			"asks for more than %s.", percent(c.Ratio()), percent(n.Config.MinCleanableDirtyRatio))
		if c.OverdueAfterMs < math.MaxInt64 {
			text += " It starts " + n.when(c.OverdueAfterMs) + " at the latest."
		}
		return text
	case maintenance.CompactionIdle:
		return n.whyIdle()
	}
	return "" // it is among the warnings
}

// whyIdle describes the first segment that is not clean.
func (n *narrator) whyIdle() string {
	for i, s := range n.Segments {
		if stage := n.stage(s, i == len(n.Segments)-1); stage != protocol.StageClean && s.Bytes > 0 {
			if stage == protocol.StageActive {
				return "Only the active segment has new records, and it is not compacted before it has rolled."
			}
			return fmt.Sprintf("Compaction waits for segment %d. %s", s.Base, n.describeStage(s, stage))
		}
	}
	return "There is nothing to compact."
}

func percent(ratio float64) string { return fmt.Sprintf("%.3g%%", 100*ratio) }
