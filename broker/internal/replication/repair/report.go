package repair

import (
	"fmt"
	"path/filepath"

	"gregor/broker/config"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/systemtopic"
	"gregor/log"
	"gregor/log/logdir"
)

// maxProblems bounds the report. The broker's log names every partition.
const maxProblems = 100

// MissingOffsets returns the health check that names what the logs of a broker have lost, in a cluster or not.
func MissingOffsets(nodeID int32, settings *config.Server, dirs *logdir.Set) func() []health.Problem {
	return func() (problems []health.Problem) {
		add := func(format string, args ...any) {
			problems = append(problems, health.Problem{Kind: "missing_offsets", Text: fmt.Sprintf(format, args...)})
		}
		all := dirs.Incomplete()
		for _, p := range all[:min(len(all), maxProblems)] {
			what := log.DescribeLosses(p.Log().Losses())
			if t := systemtopic.Protected(settings, p.ID().Topic); t != nil {
				what += fmt.Sprintf("; the topic holds %s, so whatever needs this partition waits", t.Holds)
			}
			if p.Log().HasCertainLoss() {
				what += "; no new replica can copy this one"
			}
			add("partition %s on broker %d: %s; put the files back while the broker is stopped, from a backup or "+
				"from a replica that has these offsets, or accept the loss: delete %s and restart the broker",
				p.ID(), nodeID, what, filepath.Join(p.Dir(), log.LossFile))
		}
		if more := len(all) - maxProblems; more > 0 {
			add("%d more partitions on broker %d lack offsets; its log names them", more, nodeID)
		}
		return problems
	}
}
