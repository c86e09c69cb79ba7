package brokerview

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/operate/inspect/groupexplain"
	"gregor/broker/internal/operate/inspect/txnview"
	"gregor/internal/problem"
)

// When Sample runs.
const firstSample, sampleInterval = 15 * time.Second, time.Minute

// Start calls SampleEnds and Sample regularly, and Sample also after each wake, until stop is called.
func (a *Reporter) Start(supervisor *jobs.Supervisor, wake <-chan struct{}) (stop func()) {
	job := supervisor.Job(jobs.Spec{Symptom: "disks, groups and transactions cannot be checked", Fix: jobs.FixDisk})
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	sample := skipAfterPause(a.Sample)
	running.Go(func() { job.Run(ctx, jobs.Schedule{First: firstSample, Every: sampleInterval, Wake: wake}, sample) })
	ends := supervisor.Job(jobs.Spec{Symptom: "the rates of groups cannot be measured", Fix: jobs.FixDisk})
	schedule := jobs.Schedule{First: groupexplain.SampleInterval, Every: groupexplain.SampleInterval}
	running.Go(func() { ends.Run(ctx, schedule, a.sampleEnds) })
	return func() {
		cancel()
		running.Wait()
	}
}

func (a *Reporter) sampleEnds(ctx context.Context) error {
	if !problem.List(a.Checks()).Has(problem.DiskStalled) { // as in Sample
		a.SampleEnds(ctx)
	}
	return nil
}

// skipAfterPause leaves out one sample that is late because the machine has slept. Until the clients have woken too,
// every open transaction looks old, and the warning would stay for a whole interval.
func skipAfterPause(sample func(context.Context) error) func(context.Context) error {
	const tolerance = 2 * time.Second
	wallClock := func() time.Time { return time.Now().Round(0) }
	due, skipped := wallClock().Add(firstSample), false
	return func(ctx context.Context) error {
		defer func() { due = wallClock().Add(sampleInterval) }()
		if skipped = !skipped && wallClock().Sub(due) > tolerance; skipped {
			return nil
		}
		return sample(ctx)
	}
}

// Sample looks for the problems that are too costly for a probe: those of free space, groups and transactions.
func (a *Reporter) Sample(ctx context.Context) error {
	if problem.List(a.Checks()).Has(problem.DiskStalled) {
		return nil // the locks of logs may be held until the disk responds
	}
	self := a.registry.Unrestricted()
	troubled, groupErr := groupexplain.TroubledHere(ctx, self)
	held, txnErr := txnview.HoldingHere(ctx, self)
	for i := range troubled {
		if a.HasACLs {
			troubled[i].Topic = ""
		}
	}
	for i := range held {
		held[i].Command = "" // so that the advice does not lead up to a command that is left out below
	}
	// Each listed group has its own alert. The last one that is found only shows that there may be more.
	found := append(transactionProblems(held), groupProblems(troubled, groupexplain.MaxTroubled-1)...)
	for i := range found {
		found[i].Detail, found[i].Command = "", "" // they name topics and clients, whatever the reader's rights
	}
	offline := a.offlineDirs()
	dirs := slices.DeleteFunc(a.logDirs(self.Request()), func(d LogDir) bool { // measured has these afresh
		return d.Stopped != nil || slices.ContainsFunc(offline, func(o LogDir) bool { return o.Path == d.Path })
	})
	a.sampled.Set(append(diskProblems(a.NodeID, a.sampleFilling(ctx, dirs)), found...))
	return errors.Join(groupErr, txnErr)
}

// measured returns the problems that the console measures afresh for each page, as they were last seen.
func (a *Reporter) measured(req api.Request) []problem.Problem {
	stops := diskProblems(a.NodeID, a.stoppedDirs(req))
	sampled := slices.Concat(diskProblems(a.NodeID, a.fillingDirs(req)), a.sampled.Problems())
	sampled = sampled.Where(func(p problem.Problem) bool {
		return (p.Kind != problem.DiskSpace && p.Kind != problem.DiskFilling) || len(stops) == 0
	})
	return slices.Concat(stops, diskProblems(a.NodeID, a.offlineDirs()), sampled)
}
