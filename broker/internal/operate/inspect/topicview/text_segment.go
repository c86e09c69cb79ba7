package topicview

import (
	"fmt"
	"math"
	"strings"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/storage/archive/archiver"
	"gregor/broker/internal/storage/maintenance"
	"gregor/internal/protocol"
	"gregor/log"
)

// describe says why a segment is there. A new verdict of package log needs only a sentence in n.verdict.
func (n *narrator) describe(s log.SegmentForecast, row protocol.Segment) string {
	var sentences []string
	if row.Active && s.Bytes > 0 && !row.Due {
		sentences = append(sentences, n.roll())
	}
	if s.Verdict != log.KeepUnlimited || row.Compaction == "" {
		sentences = append(sentences, n.verdict(s))
	}
	if row.Compaction != "" && s.Bytes > 0 && !row.Due {
		sentences = append(sentences, n.describeStage(s, row.Compaction))
	}
	return strings.Join(sentences, " ")
}

func (n *narrator) verdict(s log.SegmentForecast) string {
	const due = "The next retention check deletes it, because "
	switch s.Verdict {
	case log.DeleteBelowStart:
		return due + "it is below the log start offset."
	case log.DeleteOverBytes:
		return due + "the newer segments alone reach retention.bytes."
	case log.DeleteExpired:
		return fmt.Sprintf(due+"its newest record is %s old.", prose.Millis(n.now-s.NewestMs))
	case log.KeepEmpty:
		return "It is the active segment, and is empty."
	case log.KeepUncommitted:
		return "It is kept because it has records above the high watermark, which are not yet synced or replicated."
	case log.KeepFuture:
		return fmt.Sprintf("It is kept because a record is dated %s in the future, and it %s",
			prose.Millis(s.NewestMs-n.now), n.expiry(s))
	case log.KeepRecent:
		return "It is within retention.ms, and " + n.expiry(s)
	case log.KeepBehindOlder:
		return fmt.Sprintf("It waits for segment %d, which comes before it but has a newer record, and so it %s",
			s.Behind, n.expiry(s))
	case log.KeepWithinBytes:
		return fmt.Sprintf("It is within retention.bytes, and is deleted once newer segments hold %s more.",
			prose.Bytes(s.BytesToGo))
	case log.KeepUnlimited:
		return "It is kept because retention is unlimited."
	case log.KeepSkipped:
		return "It has only skipped offsets, and is kept until the next record is deleted."
	case maintenance.KeepUntilRun:
		return "It is beyond the retention, and waits for the next scheduled run" + n.nextRun() + "."
	case maintenance.KeepForLeader:
		return "It is beyond the retention, and is kept until the leader has deleted its records."
	case maintenance.KeepForSource:
		return "It is beyond the retention, and is kept until the source has deleted it or the topic is promoted."
	case maintenance.KeepBehindRemote:
		return "It is beyond the retention, and is kept until the older records in the remote store have expired."
	case archiver.NotArchived:
		return "It is beyond the retention, and is kept until it has been archived."
	case maintenance.KeepUndelivered:
		return n.undelivered(s)
	case maintenance.KeepUnfinished:
		return n.unfinished(s.Next)
	}
	return fmt.Sprintf("The verdict of retention is %s.", s.Verdict)
}

func (n *narrator) expiry(s log.SegmentForecast) string {
	text := "expires " + n.when(s.DueMs)
	if s.DueMs == math.MaxInt64 {
		text = "never expires"
	}
	if n.limits.Bytes >= 0 {
		text += fmt.Sprintf("; retention.bytes deletes it once newer segments hold %s more", prose.Bytes(s.BytesToGo))
	}
	return text + "."
}

// roll says when the active segment, which has records, is closed. Only a write does that.
func (n *narrator) roll() string {
	const active = "It is the active segment, and rolls "
	room := prose.Bytes(n.RollBytes)
	switch {
	case n.RollBytes == 0:
		return active + "with the next write."
	case n.RollAfterMs == math.MaxInt64:
		return active + "after " + room + " more."
	case n.RollAfterMs < n.now:
		return active + "with the next record that has a current timestamp."
	}
	return fmt.Sprintf(active+"after %s more, or with the first record dated over %s from now.",
		room, prose.Millis(n.RollAfterMs-n.now))
}

func (n *narrator) describeStage(s log.SegmentForecast, stage protocol.Stage) string {
	switch stage {
	case protocol.StageActive:
		return "It is not compacted before it has rolled."
	case protocol.StageUnstable:
		return "It is not compacted until the last stable offset has passed it."
	case protocol.StageDirty:
		return "It is dirty, and is part of the next compaction."
	case protocol.StageClean:
		return "It is compacted. Its records stay until newer ones with the same keys replace them."
	}
	if left := n.Config.MinCompactionLagMs - (n.now - s.NewestMs); s.Base == n.Compaction.End && left > 0 {
		return fmt.Sprintf("It is not compacted for another %s, because of min.compaction.lag.ms.", prose.Millis(left))
	}
	return fmt.Sprintf("It is not compacted while min.compaction.lag.ms protects it or segment %d.", n.Compaction.End)
}

func (n *narrator) describeDeleted(d protocol.DeletedSegment, removeMs int64) string {
	text := "It is deleted."
	if d.Count > 1 {
		text = prose.Count(d.Count, "more segment") + " are deleted."
	}
	if removeMs > n.now {
		text += " The files are removed " + n.when(removeMs) + ", after file.delete.delay.ms."
	}
	if d.Read {
		text += " A fetch is still reading, and the disk space is free only when it ends."
	}
	return text
}

// nextRun describes the time of the next run of gregor.retention.schedule, to follow its mention.
func (n *narrator) nextRun() string {
	if n.NextRun.IsZero() {
		return ""
	}
	return fmt.Sprintf(", %s, at %s", n.when(n.NextRun.UnixMilli()), n.NextRun.UTC().Format("2006-01-02 15:04 MST"))
}

// when describes a time that is not in the past.
func (n *narrator) when(ms int64) string {
	if ms <= n.now {
		return "now"
	}
	return "in " + prose.Millis(ms-n.now)
}
