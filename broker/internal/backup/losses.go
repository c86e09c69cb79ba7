package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/broker/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/prose"
	"gregor/broker/meta"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

const (
	// lossesNode has a child for each LossReport, so that it outlasts its controller.
	lossesNode     = NumberNode + "/losses"
	lossReportTime = 24 * time.Hour
)

// LossReport says that a partition has continued without records that it had committed. Unlike a log.Loss, it does not
// cause a replica to be repaired from the others.
type LossReport struct {
	Partition
	LeaderEpoch int32     `json:"leader_epoch"`
	Time        time.Time `json:"time"`
	// Offset is where the backup ended.
	Offset int64 `json:"offset"`
	// Moment is the last that has the records. It is zero after an unclean election, which loses only what none has.
	Moment time.Time `json:"moment,omitzero"`
}

// Record has the controller report the loss. Only the first of each kind in a leader epoch counts.
func (l LossReport) Record(ctx context.Context, tree meta.Tree) error {
	data, err := json.Marshal(l)
	if err != nil {
		return err
	}
	node := fmt.Sprintf("%s/%s-%d-%d", lossesNode, l.TopicID, l.Index, l.LeaderEpoch)
	if l.Moment.IsZero() {
		node += "-unclean"
	}
	return metatree.Ensure(ctx, tree, node, data)
}

// recordLoss must succeed before the backup gives up extents that the leader does not have.
func (r *recorder) recordLoss(ctx context.Context, c *cut, at position) error {
	if _, original := c.originals[at.Topic]; !original || r.last.Delta == nil {
		return nil
	}
	report := LossReport{at.Partition, at.LeaderEpoch, c.began, r.logs[at.Partition].To, r.last.Delta.Taken}
	return report.Record(ctx, r.config.Tree)
}

// Problems returns the losses of the last day, if this broker is the controller.
func (s *Service) Problems() []problem.Problem { return s.losses.Problems() }

// reviewLosses updates Problems, with one for each topic, and deletes the old losses.
func (s *Service) reviewLosses(ctx context.Context) error {
	names, err := s.config.Tree.Children(ctx, lossesNode)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	byTopic := map[string][]LossReport{}
	for _, name := range names {
		node := lossesNode + "/" + name
		data, version, err := s.config.Tree.Get(ctx, node)
		if err != nil {
			return err
		}
		var l LossReport
		if json.Unmarshal(data, &l) != nil || s.config.Now().Sub(l.Time).Abs() > lossReportTime {
			if err := s.config.Tree.Multi(ctx, meta.DeleteOp(node, version)); err != nil {
				return err
			}
		} else if t := s.config.Catalog.ByName(l.Topic); t != nil && controller.FormatID(t.ID) == l.TopicID {
			byTopic[l.Topic] = append(byTopic[l.Topic], l)
		}
	}
	var problems []problem.Problem
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		problems = append(problems, describeLosses(byTopic[topic]))
	}
	s.losses.Set(problems)
	return nil
}

// describeLosses names the newest loss of a topic.
func describeLosses(all []LossReport) problem.Problem {
	l := slices.MaxFunc(all, func(a, b LossReport) int { return a.Time.Compare(b.Time) })
	p := problem.Problem{Kind: problem.RecordsLost, Subject: problem.Topic(l.Topic)}
	if l.Moment.IsZero() {
		p.Cause = fmt.Sprintf("partition %s may have lost records from offset %d on in an unclean election at %s",
			l.Partition, l.Offset, FormatTime(l.Time))
		p.Fix = "check what was written in the last seconds of the former leader, and produce it again"
	} else {
		p.Cause = fmt.Sprintf("partition %s lacks records below offset %d that the backup had, and may have used "+
			"their offsets again", l.Partition, l.Offset)
		p.Fix = "restore them into a new topic while the backup still has them"
		p.Command = advice.Command("backup restore",
			"--topic="+l.Topic, "--as="+l.Topic+"-before", "--at", FormatTime(l.Moment))
	}
	if len(all) > 1 {
		p.Detail = "the topic has " + prose.Count(len(all)-1, "more such report")
	}
	return p
}
