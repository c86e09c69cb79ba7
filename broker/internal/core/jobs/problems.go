package jobs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/internal/problem"
)

// maxDetail bounds the text of an error, which may quote another server or join the errors of many partitions.
const maxDetail = 1000

// Check returns the health check of a broker's jobs. It gives one problem for each Spec with stuck jobs, which
// describes the one that has been in trouble for longest.
func (s *Supervisor) Check(broker int32) func() []problem.Problem {
	return func() (problems []problem.Problem) {
		s.forgetMoot()
		s.mu.Lock()
		defer s.mu.Unlock()
		stuck := map[Spec][]*Job{}
		for j := range s.active {
			if j.failure.stuck || j.hung() != nil {
				stuck[j.spec] = append(stuck[j.spec], j)
			}
		}
		for _, jobs := range stuck {
			first := slices.MinFunc(jobs, func(a, b *Job) int { return cmp.Compare(s.active[a], s.active[b]) })
			problems = append(problems, first.problem(broker, len(jobs)-1))
		}
		slices.SortFunc(problems, func(a, b problem.Problem) int { return cmp.Compare(a.Cause, b.Cause) })
		return problems
	}
}

// problem is called with Supervisor.mu held. Subjects and errors name topics and groups, so they are details.
func (j *Job) problem(broker int32, others int) problem.Problem {
	history := "failing for " + prose.Duration(max(j.failure.age, time.Duration(j.silent.Load()), tickInterval))
	if !j.lastSuccess.IsZero() {
		history = "last success at " + j.lastSuccess.UTC().Format(time.RFC3339)
	}
	var subject []string
	for _, word := range j.subject {
		subject = append(subject, fmt.Sprint(word))
	}
	if others > 0 {
		subject = append(subject, fmt.Sprintf("and %d more", others))
	}
	detail := describe(cmp.Or(j.hung(), j.failure.err, errNoProgress))
	if len(j.subject) > 0 {
		detail = strings.Join(subject, " ") + ": " + detail
	}
	return problem.Problem{
		Kind:    j.spec.Kind,
		Subject: problem.Broker(broker),
		Cause:   fmt.Sprintf("on broker %d, %s (%s)", broker, j.spec.Symptom, history),
		Detail:  detail,
	}.WithFix("%s", j.spec.fix(j.failure.err))
}

// describe returns an error as one line of limited length.
func describe(err error) string {
	text := strings.ReplaceAll(err.Error(), "\n", "; ")
	if len(text) > maxDetail {
		return strings.ToValidUTF8(text[:maxDetail], "") + "... (the log has the rest)"
	}
	return text
}
