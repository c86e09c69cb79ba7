package outlook

import (
	"context"
	"fmt"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/maintenance"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/log"
)

const (
	// A timestamp is far in the future if it more than doubles the retention, and is beyond what the default of
	// message.timestamp.after.max.ms admits, with a margin for the clocks.
	leastFar = 2 * time.Hour
	// searchTime bounds one search. The first reads the indexes of all segments, and the next goes on where it ended.
	searchTime = 5 * time.Second
	// maxFutureTopics bounds the problems.
	maxFutureTopics = 10
)

// Problems returns the topics that this broker leads and whose retention a timestamp has stopped. It does not wait.
func (f *Forecaster) Problems() []problem.Problem { return f.future.Problems() }

func (f *Forecaster) findFutureTimestamps(ctx context.Context) (found []problem.Problem) {
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	for _, t := range f.config.Catalog.All() {
		conf := f.config.Maintenance.Bounds(t).Config
		limits := maintenance.Limits(conf)
		// The source decides what a mirror keeps, and delayed records are meant to be dated in the future.
		if limits.Ms < 0 || t.Internal || conf.Mirror != "" || conf.Delivery.To != "" {
			continue
		}
		for _, p := range t.Partitions() {
			if s, ok := f.stoppedAt(ctx, p, limits); ok && len(found) < maxFutureTopics {
				found = append(found, futureProblem(p, s, s.NewestMs-f.config.Now().UnixMilli()))
				break
			}
		}
	}
	return found
}

// stoppedAt returns the oldest segment that p keeps, if a timestamp far in the future is what keeps it.
func (f *Forecaster) stoppedAt(
	ctx context.Context, p *replica.Partition, limits log.Retention,
) (s log.SegmentForecast, ok bool) {
	if p.CheckLeader() != nil || p.Log.Size() == 0 || p.Log.LocalStart() > p.Log.StartOffset() {
		return s, false
	}
	forecast, _ := p.Log.Forecast(ctx, limits) // retention reports a log that cannot be read
	kept := forecast.Segments[len(maintenance.Deletable(forecast.Segments)):]
	if len(kept) == 0 {
		return s, false
	}
	s = kept[0]
	if s.NewestMs-f.config.Now().UnixMilli() <= max(limits.Ms, leastFar.Milliseconds()) {
		return s, false
	}
	// A segment that a trim has ended in is about to be written again, which shows whether the timestamp is gone.
	_, isTrimmed, _ := p.Log.Trimmed()
	return s, !isTrimmed
}

func futureProblem(p *replica.Partition, s log.SegmentForecast, aheadMs int64) problem.Problem {
	end := min(s.Next, p.Log.HighWatermark())
	return problem.Problem{
		Kind: problem.FutureTimestamp, Subject: problem.Topic(p.Topic.Name),
		Cause: fmt.Sprintf("retention.ms deletes nothing in partition %s, because its oldest segment has a "+
			"timestamp %s in the future", p.ID(), prose.Millis(aheadMs)),
		Fix: fmt.Sprintf("correct the producer's timestamps, and lower message.timestamp.after.max.ms so that such "+
			"records are rejected. Once offsets %d to %d are no longer needed, delete them", p.Log.StartOffset(), end-1),
		Command: advice.Command("topic trim", advice.Operand(p.Topic.Name), "--partitions", p.Index, "--before", end),
	}
}
