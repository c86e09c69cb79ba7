package topicview

import (
	"context"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/configview"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/maintenance"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/log"
)

// segmentsQuestion is put to the leader of at most MaxExplained partitions.
const segmentsQuestion = relay.Question[partitionSet, []protocol.PartitionPlan]("topics.segments")

func (l *local) segments(ctx context.Context, req api.Request, s partitionSet) (plans []protocol.PartitionPlan, err error) {
	if err := req.Check(api.DescribeConfigs, api.Topic(s.Topic)); err != nil {
		return nil, err
	}
	partitions, err := l.findPartitions(req, s)
	if len(partitions) == 0 {
		return nil, err
	}
	if len(partitions) > MaxExplained {
		return nil, kafkaerr.New(kerr.InvalidRequest, "%d partitions cannot be explained at once; name at most %d",
			len(partitions), MaxExplained)
	}
	if len(partitions[0].Topic.Config().RetentionGroups) > 0 {
		brief, cancel := context.WithTimeout(ctx, relay.GatherTimeout/2) // the asking broker must still get its answer
		l.Groups.Refresh(brief)
		cancel()
	}
	settings := l.describeSettings(partitions[0].Topic)
	for _, p := range partitions {
		plans = append(plans, l.plan(ctx, p, settings, MaxSegments/len(partitions)))
	}
	return plans, ctx.Err()
}

func newPlan(partition, leader int32) protocol.PartitionPlan {
	return protocol.PartitionPlan{
		Partition: partition, Leader: leader,
		Warnings: []string{}, Policy: []string{}, Summary: []string{},
		Segments: []protocol.Segment{}, Deleted: []protocol.DeletedSegment{},
	}
}

func warn(p *protocol.PartitionPlan, format string, args ...any) {
	p.Warnings = append(p.Warnings, p.Advice.Addf(format, args...))
}

// plan explains one partition, and lists at most limit of its segments.
func (l *local) plan(
	ctx context.Context, p *replica.Partition, settings configview.Settings, limit int,
) protocol.PartitionPlan {
	plan := newPlan(p.Index, settings.Broker)
	var f maintenance.Forecast
	err := p.CheckLeader()
	if err == nil {
		f, err = l.Maintenance.Forecast(ctx, p)
	}
	if err != nil {
		warn(&plan, "Its segments cannot be examined: %v.", err)
		return plan
	}
	n := narrator{Forecast: f, limits: maintenance.Limits(f.Config), settings: settings, now: l.Now().UnixMilli()}
	if losses := p.Log.Losses(); len(losses) > 0 {
		warn(&plan, "Its %s. Put the files back or accept the loss, as %s describes.",
			log.DescribeLosses(losses), advice.Command("health"))
	}
	n.addWarnings(&plan)
	if err := l.Archiver.Problem(p); err != nil {
		warn(&plan, "Expired segments cannot be archived, and stay in the log: %v.", err)
	}
	plan.Policy, plan.Summary, plan.NextCheck = n.policy(), n.summary(), f.NextCheck.UTC()
	n.addHolds(&plan, p.Log.StartOffset())
	if status, delivers := l.Delivery.Status(p); delivers {
		n.addDelivery(&plan, status)
	}
	plan.Segments, plan.Deleted = n.listSegments(limit), n.listDeleted(limit)
	if f.Config.RemoteStorageEnable {
		l.addTiering(&plan, p, &n)
	}
	for _, s := range f.Segments {
		plan.Bytes += s.Bytes
	}
	if c := f.Compaction; c != nil {
		plan.Compaction = &protocol.Compaction{
			State: string(c.State), FirstDirty: c.First, DirtyBytes: c.DirtyBytes, DirtyRatio: c.Ratio(),
		}
	}
	return plan
}

// narrator puts the forecast for one partition into words.
type narrator struct {
	maintenance.Forecast
	limits   log.Retention
	settings configview.Settings
	now      int64
}

// newestListed is the number of segments that are listed at the end of a long log.
const newestListed = 2

// listSegments returns the oldest segments and the newest, with one row for all between them.
func (n *narrator) listSegments(limit int) []protocol.Segment {
	from, to := len(n.Segments), len(n.Segments)
	if len(n.Segments) > limit+1 {
		from, to = limit-newestListed, len(n.Segments)-newestListed
	}
	var rows []protocol.Segment
	for i := range n.Segments[:from] {
		rows = append(rows, n.segment(i))
	}
	if from < to {
		rows = append(rows, n.sum(n.Segments[from:to]))
	}
	for i := to; i < len(n.Segments); i++ {
		rows = append(rows, n.segment(i))
	}
	return rows
}

func (n *narrator) segment(i int) protocol.Segment {
	s := n.Segments[i]
	row := sumOf(n.Segments[i : i+1])
	row.Active, row.Reason = i == len(n.Segments)-1, string(s.Verdict)
	row.Compaction = n.stage(s, row.Active)
	row.Text = n.describe(s, row)
	return row
}

func (n *narrator) sum(segments []log.SegmentForecast) protocol.Segment {
	row := sumOf(segments)
	row.Text = prose.Count(row.Count, "more segment") + "."
	if row.Due {
		row.Text += " The next retention check deletes them."
	} else if !row.ExpiresAt.IsZero() {
		row.Text += " The last of them expires " + n.when(segments[len(segments)-1].DueMs) + "."
	}
	return row
}

// sumOf returns a row for consecutive segments. They are gone when the last one is.
func sumOf(segments []log.SegmentForecast) protocol.Segment {
	last, newest := segments[len(segments)-1], int64(-1)
	row := protocol.Segment{Count: len(segments), Base: segments[0].Base, Next: last.Next, Due: last.Verdict.Deletes()}
	for _, s := range segments {
		row.Bytes, newest = row.Bytes+s.Bytes, max(newest, s.NewestMs)
	}
	if row.Newest = timeOf(newest); !row.Due && last.DueMs < math.MaxInt64 {
		row.ExpiresAt = timeOf(last.DueMs)
	}
	return row
}

// stage places a segment among the offsets that the cleaner has found.
func (n *narrator) stage(s log.SegmentForecast, active bool) protocol.Stage {
	switch c := n.Compaction; {
	case c == nil || c.Failure != nil || c.State == maintenance.CompactionDisabled:
		return ""
	case active:
		return protocol.StageActive
	case s.Next <= c.First:
		return protocol.StageClean
	case s.Base < c.End:
		return protocol.StageDirty
	case s.Base < c.StableEnd:
		return protocol.StageLag
	}
	return protocol.StageUnstable
}

// listDeleted returns the first deleted segments, and one row for the rest.
func (n *narrator) listDeleted(limit int) []protocol.DeletedSegment {
	rows := []protocol.DeletedSegment{}
	for rest := n.Deleted; len(rest) > 0; {
		group := rest[:1]
		if len(rows) == limit {
			group = rest
		}
		rest = rest[len(group):]
		last := group[len(group)-1]
		row := protocol.DeletedSegment{Count: len(group), Base: group[0].Base, RemovedAt: timeOf(last.RemoveMs)}
		for _, d := range group {
			row.Bytes += d.Bytes
		}
		row.Read = slices.ContainsFunc(group, func(d log.DeletedSegment) bool { return d.Read })
		row.Text = n.describeDeleted(row, last.RemoveMs)
		rows = append(rows, row)
	}
	return rows
}
