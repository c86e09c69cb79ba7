package repair

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/decision"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/problem"
	"gregor/log"
	"gregor/log/logdir"
)

// maxProblems bounds the report. The broker's log names every partition.
const maxProblems = 100

// A broker with more than manyLogs logs reuses the result of a scan for rescanAfter, so that probes stay cheap.
const manyLogs, rescanAfter = 1000, 10 * time.Second

// MissingOffsets returns the health check that names what the logs of a broker have lost, in a cluster or not.
func MissingOffsets(nodeID int32, settings *config.Server, dirs *logdir.Set) func() []problem.Problem {
	type scan struct {
		at       time.Time
		problems []problem.Problem
	}
	var last atomic.Pointer[scan]
	return func() (problems []problem.Problem) {
		if s := last.Load(); s != nil && time.Since(s.at) < rescanAfter {
			return s.problems
		}
		add := func(cause, fix string) {
			problems = append(problems, problem.Problem{
				Kind: problem.MissingOffsets, Subject: problem.Broker(nodeID), Cause: cause, Fix: fix,
				Command: decision.Command(problem.MissingOffsets.Name),
			})
		}
		all := dirs.Incomplete()
		for _, p := range all[:min(len(all), maxProblems)] {
			what := log.DescribeLosses(p.Log().Losses())
			t := systemtopic.Protected(settings, p.ID().Topic)
			if t != nil {
				what += fmt.Sprintf("; the topic holds %s, so whatever needs this partition waits", t.Holds)
			}
			if p.Log().HasCertainLoss() {
				what += "; no new replica can copy this one"
			}
			add(fmt.Sprintf("partition %s on broker %d: %s", p.ID(), nodeID, what),
				"put the files back while the broker is stopped, from a backup or from a replica that has these "+
					"offsets, or choose what to give up")
		}
		if more := len(all) - maxProblems; more > 0 {
			add(fmt.Sprintf("%d more partitions on broker %d lack offsets", more, nodeID), "list them")
		}
		logs := dirs.Unsorted()
		for _, p := range logs {
			if damage, ok := errors.AsType[*log.CorruptError](p.Err()); ok && len(problems) < maxProblems {
				add(fmt.Sprintf("partition %s on broker %d is offline: %v", p.ID(), nodeID, damage),
					"put the files back while the broker is stopped, or choose what to give up")
			}
		}
		if len(logs) > manyLogs {
			last.Store(&scan{time.Now(), problems})
		}
		return problems
	}
}
