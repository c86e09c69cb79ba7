package control

import (
	"context"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol/mirrorapi"
)

// graceRounds is how many rounds a part of a link may fail. They outlast an election on either side.
const graceRounds = 12

// superviseSubjects gives a job to each subject that stands for work.
func (w *worker) superviseSubjects() {
	w.jobs = map[subject]*jobs.Job{}
	add := func(about subject, kind problem.Kind, rounds time.Duration, symptom string) {
		grace := rounds * w.Interval
		w.jobs[about] = w.Jobs.Job(jobs.Spec{
			Kind:    kind,
			Symptom: "the mirror link " + w.name + " " + symptom,
			Fix:     "see the cause",
			Command: advice.Command("mirror status"),
			Quiet:   grace, // note logs the first failure
			Grace:   grace,
		})
		w.jobs[about].Moot = func() bool { return w.isMoot(about) }
	}
	add(aboutSource, problem.MirrorSource, 1, "cannot read its source")
	add(aboutLackingTopics, problem.MirrorTopicMissing, graceRounds, "lacks topics of its source")
	add(aboutLackingState, problem.MirrorStateMissing, graceRounds, "lacks state of its source")
	add(aboutComparison, problem.MirrorStalled, graceRounds, "cannot store what it lacks")
	add(aboutStates, problem.MirrorStalled, graceRounds, "cannot store the states of its topics")
	add(aboutPoints, problem.MirrorStalled, graceRounds, "holds copied transactions back")
	add(aboutRecords, problem.MirrorStalled, graceRounds, "does not copy all records")
	for _, c := range carriers() {
		add(subject(c.kind), problem.MirrorStalled, graceRounds, "does not copy all "+c.kind.Noun())
	}
}

// isMoot reports whether a subject is not meant to work at present, or an unreadable source explains why it does not.
func (w *worker) isMoot(about subject) bool {
	s := w.stored()
	w.mu.Lock()
	unreadable := len(w.notes[aboutSource]) > 0
	w.mu.Unlock()
	switch {
	case w.life.Err() != nil:
		return true
	case about == aboutStates:
		return false
	case about == aboutLackingTopics, about == aboutLackingState:
		return s.Stopped || s.Paused
	}
	return unreadable && about != aboutSource || len(inState(w.topics(), mirrorapi.Mirroring)) == 0
}

// watchRecords judges the fetchers of all brokers by their result.
func (r *round) watchRecords(ctx context.Context) {
	reports := r.gather(ctx, inState(r.topics(), mirrorapi.Mirroring), false)
	err := r.standstill.Observe(reports, r.stored().Rate > 0, graceRounds)
	if err != nil {
		err = jobs.Lasting(err)
	}
	r.jobs[aboutRecords].Report(err)
}
