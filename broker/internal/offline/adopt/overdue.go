package adopt

import (
	"errors"
	"fmt"
	"time"

	"gregor/broker/internal/storage/handover"
	"gregor/log"
)

// overdueGrace allows for segments that expired in the ordinary way since Kafka was stopped.
const overdueGrace = 24 * time.Hour

// keepOverdue protects topics whose retention came from a setting that the import cannot see: log.retention.hours is
// neither in the directories nor in the output of kafka-topics.sh. A segment that Kafka kept well beyond the retention
// that its topic would inherit here is evidence of such a setting.
func (in *inspection) keepOverdue() error {
	if in.Now.IsZero() || in.retentionIsKnown() {
		return nil
	}
	for i := range in.plan.Topics {
		t := &in.plan.Topics[i]
		c, err := in.server.Topic(t.Config)
		if err != nil || t.Config["retention.ms"] != "" || !c.CleanupPolicy.Delete || c.RetentionMs < 0 {
			continue
		}
		overdue, err := in.hasSegmentBefore(t, in.Now.Add(-overdueGrace).UnixMilli()-c.RetentionMs)
		if err != nil {
			return err
		}
		if overdue {
			t.Config["retention.ms"] = "-1"
			in.plan.Notes = append(in.plan.Notes, fmt.Sprintf("topic %s gets retention.ms=-1, because Kafka kept records "+
				"that the broker's retention of %d ms would delete at once; give Kafka's server.properties with --config, "+
				"or change the topic's retention.ms afterwards", t.Name, c.RetentionMs))
		}
	}
	return nil
}

// retentionIsKnown reports whether a broker retention is configured and nothing in ZooKeeper can have overridden it.
func (in *inspection) retentionIsKnown() bool {
	return in.plan.KRaft && handover.HasRetention(in.server)
}

// hasSegmentBefore reports whether the oldest segment of any partition has only records from before the cutoff.
func (in *inspection) hasSegmentBefore(t *Topic, cutoffMs int64) (bool, error) {
	for _, p := range t.Partitions {
		if p.oldest.size == 0 {
			continue
		}
		if err := in.ctx.Err(); err != nil {
			return false, err
		}
		if old, err := in.endsBefore(p.oldest, cutoffMs); old || err != nil {
			return old, err
		}
	}
	return false, nil
}

func (in *inspection) endsBefore(seg segment, cutoffMs int64) (bool, error) {
	f, err := in.FS.OpenRead(seg.name)
	if err != nil {
		return false, err
	}
	defer f.Close()
	newest := int64(-1)
	_, err = log.SurveySegment(f, seg.name, 0, seg.size, false, func(e *log.Surveyed) error {
		if newest = max(newest, e.MaxTimestamp); newest >= cutoffMs {
			return log.ErrStop
		}
		return nil
	})
	var damage *log.CorruptError // readSegment and recovery report damage
	if err != nil && !errors.As(err, &damage) {
		return false, err
	}
	if newest < 0 { // without timestamps, retention uses the modification time
		newest = seg.modifiedMs
	}
	return newest < cutoffMs, nil
}
