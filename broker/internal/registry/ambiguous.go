package registry

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/registry/compare"
	"gregor/broker/internal/registry/model"
	"gregor/internal/problem"
	"gregor/internal/schema"
)

const maxAmbiguous = 20

// Ambiguities reports live versions whose message indexes mean different messages to different clients. It works in the
// background on the registry's leader, because loading parses no schema.
type Ambiguities struct {
	health.Latest
	service  *Service
	comparer *compare.Comparer
	logger   *slog.Logger

	mu       sync.Mutex
	verdicts map[*model.Schema]bool // of the last check, so that each schema is parsed once
	warned   map[*model.Schema]bool
}

// NewAmbiguities returns a check that has found nothing yet.
func NewAmbiguities(s *Service, logger *slog.Logger) *Ambiguities {
	return &Ambiguities{service: s, comparer: compare.New(s.memory / 8), logger: logger}
}

// Start checks at intervals until stop is called.
func (a *Ambiguities) Start(supervisor *jobs.Supervisor) (stop func()) {
	job := supervisor.Job(jobs.Spec{
		Symptom: "the stored Protobuf schemas cannot be checked", Fix: "check that the broker has CPU to spare",
		Stall: time.Hour,
	})
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { job.Run(ctx, jobs.Schedule{First: 5 * time.Second, Every: 30 * time.Second}, a.Check) })
	return func() {
		cancel()
		running.Wait()
	}
}

// Check makes one round.
func (a *Ambiguities) Check(ctx context.Context) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	state := a.service.config.Store.Loaded()
	verdicts, warned := map[*model.Schema]bool{}, map[*model.Schema]bool{}
	var problems []problem.Problem
	for _, subject := range state.Subjects(model.Live, func(string) bool { return true }) {
		for _, v := range state.Versions(subject, model.Live) {
			if v.Schema.SentWithMapsFirst.Load() {
				a.warnOnce(v)
				warned[v.Schema] = true
			}
			if schema.Type(v.Schema.Type) != schema.Protobuf || len(problems) == maxAmbiguous {
				continue
			}
			ambiguous, known := a.verdicts[v.Schema]
			if !known {
				indexes := a.comparer.Indexes(ctx, state, v.Schema)
				ambiguous = indexes.Ambiguous
				if indexes.DisputesParts() {
					v.Schema.SentWithMapsFirst.Store(true) // the next round logs it
				}
			}
			if verdicts[v.Schema] = ambiguous; ambiguous {
				problems = append(problems, ambiguity(v))
			}
		}
	}
	if ctx.Err() == nil {
		a.verdicts, a.warned = verdicts, warned
		a.Set(problems)
	}
	return ctx.Err()
}

// warnOnce only logs, because the harm depends on files and settings of producers that the registry never sees.
func (a *Ambiguities) warnOnce(v *model.Version) {
	if !a.warned[v.Schema] {
		a.logger.Warn("a client has sent a Protobuf schema with a map above nested messages, which clients count differently; "+
			"if one of them is the type of records, check that the file of every producer has its maps below them",
			"subject", v.Subject, "version", v.Number, "id", v.Schema.ID)
	}
}

func ambiguity(v *model.Version) problem.Problem {
	return problem.Problem{
		Kind: problem.AmbiguousSchema, Subject: problem.Topic(model.TopicOf(v.Subject)),
		Cause: fmt.Sprintf("schema id %d, version %d of subject %q, has a map or a group before a nested message, "+
			"so clients can read a record of that message as another one", v.Schema.ID, v.Number, v.Subject),
		Fix: "move such fields below the nested messages, build the producers from that file, register it with " +
			"gregor schema create, and then hide this version with gregor schema delete, without --permanent",
	}
}
