package coordinator

import (
	"context"

	"gregor/broker/internal/core/jobs"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

func loadSpec() jobs.Spec {
	return jobs.Spec{
		Kind:    problem.CoordinatorFailed,
		Symptom: "state of a coordinator could not be loaded, its clients will wait",
		Fix:     "restore the partition, let another replica lead it, or repair it",
		Command: advice.Command("cluster scrub"),
	}
}

func countSpec() jobs.Spec {
	return jobs.Spec{
		Kind:    problem.CoordinatorFailed,
		Symptom: "partitions of a coordinator's topic cannot be counted, its clients will wait",
		Fix:     jobs.FixMetadata,
	}
}

func pruneSpec() jobs.Spec {
	return jobs.Spec{
		Symptom: "a coordinator's partition cannot be pruned, which slows its next load",
		Fix:     jobs.FixPartitions,
		Command: jobs.ListBrokers(),
	}
}

// Job returns a job for work on the partition. Its failures are forgotten when this leadership ends.
func (l *Log) Job(spec jobs.Spec) *jobs.Job {
	job := l.supervisor.Job(spec, "topic", l.Partition.Topic.Name, "partition", l.Partition.Index)
	job.Moot = l.Resigned
	return job
}

// SupervisePrune runs prune, which writes the live state again and calls PruneBelow.
func (l *Log) SupervisePrune(ctx context.Context, prune func(context.Context) error) {
	defer l.pruneJob.Begin()()
	if err := prune(ctx); ctx.Err() == nil && !HasMoved(err) && !l.Resigned() {
		l.pruneJob.Report(err)
	}
}

// RetryCleanup repeats the removal of the state of deleted topics until it succeeds or this leadership ends.
func (l *Log) RetryCleanup(ctx context.Context, remove func(context.Context) error) {
	l.Job(jobs.Spec{Symptom: "the state of deleted topics cannot be removed", Fix: jobs.FixMetadata}).Retry(ctx, remove)
}
