package unfinished

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

const (
	// workerGrace is how long the workers of a queue may take to restart.
	workerGrace = 2 * time.Minute
	// maxNamedTopics limits the topics in one problem, and maxOfKind the problems of a kind that a broker lists.
	maxNamedTopics = 3
	maxOfKind      = 20
)

// status is all that is known about one group.
type status struct {
	findings []finding
	queues   []queue

	// These decide how the health check lists the problems.
	exempt      bool
	inactive    bool   // its losses are notes until its consumers return
	unreadTopic string // the topic of a finding, if the group has members but none for it
}

// visible returns s without the topics that a user may not describe.
func (s status) visible(mayDescribe func(topic string) bool) (v status) {
	for _, f := range s.findings {
		if mayDescribe(f.Topic) {
			v.findings = append(v.findings, f)
		}
	}
	for _, q := range s.queues {
		if q.DeadLetterTopic != "" && !mayDescribe(q.DeadLetterTopic) {
			q.DeadLetterTopic, q.Failed, q.FailedShared = "", nil, false
		}
		if mayDescribe(q.Topic) {
			v.queues = append(v.queues, q)
		}
	}
	return v
}

// problems returns the worst first. Only their details and commands name topics.
func (s status) problems(group string) (problems []problem.Problem) {
	if records, topics := s.sum(func(f finding) int64 { return f.Deleted }); records > 0 {
		problems = append(problems, problem.Problem{
			Kind: problem.UnreadDeleted, Subject: problem.Group(group), Detail: topics,
			Cause: fmt.Sprintf("retention deleted %s that group %s had not read",
				prose.Count(records, "record"), prose.Quote(group)),
			Fix:     "produce them again if they are needed, raise the retention, and then clear this report",
			Command: advice.Command("repair", "--group="+group),
		})
	}
	if records, topics := s.sum(func(f finding) int64 { return f.Expiring }); records > 0 {
		problems = append(problems, problem.Problem{
			Kind: problem.UnreadExpiring, Subject: problem.Group(group), Detail: topics,
			Cause: fmt.Sprintf("retention will soon delete %s that group %s has not read",
				prose.Count(records, "record"), prose.Quote(group)),
			Fix: "let its consumers catch up, raise the retention, add the group to the topic's gregor.retention.groups, " +
				"or delete the group if nobody needs it",
		})
	}
	problems = append(problems, s.absenceProblems(group)...)
	problems = append(problems, s.lockProblems(group)...)
	for _, q := range s.queues {
		problems = append(problems, q.problems()...)
	}
	return problems
}

// listed returns the problems for the health check.
func (s status) listed(group string) []problem.Problem {
	if s.exempt {
		return nil
	}
	problems := s.problems(group)
	if problem.List(problems).Has(problem.UnreadDeleted) {
		problems = slices.DeleteFunc(problems, func(p problem.Problem) bool { return p.Kind == problem.UnreadExpiring })
	}
	for i := range problems {
		switch p := &problems[i]; {
		case p.Kind == problem.GroupHoldsRecords: // without its offsets, the group would hold even more
		case p.Kind == problem.QueueLocksExpire: // this is not about records that it has left unread
		case s.inactive && p.Kind != problem.OffsetsExpiring:
			p.Kind, p.Command = problem.GroupInactive, ""
			p.Fix = "start its consumers, or delete the group if nobody needs it"
		case s.unreadTopic != "":
			drop := advice.Command("group delete", advice.Operand(group), "--topic", s.unreadTopic)
			*p = p.WithFix("if the group has left the topic, run %s; otherwise %s", drop, p.Fix)
		}
	}
	return problems
}

// sum adds up one count of the findings, and says in which topics the records are.
func (s status) sum(count func(finding) int64) (records int64, topics string) {
	return s.sumAs(func(n int64) string { return fmt.Sprint(n) }, count)
}

// sumAs is sum with a format for the count of each topic.
func (s status) sumAs(format func(int64) string, count func(finding) int64) (records int64, topics string) {
	byTopic := map[string]int64{}
	for _, f := range s.findings {
		if n := count(f); n > 0 {
			byTopic[f.Topic] += n
			records += n
		}
	}
	var parts []string
	for i, name := range slices.Sorted(maps.Keys(byTopic)) {
		if i == maxNamedTopics {
			parts = append(parts, "the rest in "+prose.Count(len(byTopic)-i, "other topic"))
			break
		}
		parts = append(parts, format(byTopic[name])+" in "+name)
	}
	return records, strings.Join(parts, ", ")
}

func (q queue) problems() (problems []problem.Problem) {
	if q.taken {
		problems = append(problems, problem.Problem{
			Kind: problem.QueueGroupTaken, Subject: problem.Group(q.Group),
			Cause:   fmt.Sprintf("a plain consumer has taken group %s, so no worker can join it", prose.Quote(q.Group)),
			Detail:  "the queue is " + q.Topic,
			Fix:     "give that consumer another group, and delete this one; the workers then get every stored job",
			Command: advice.Command("group delete", advice.Operand(q.Group)),
		})
	}
	if q.replayable && valueOf(q.Failed) > 0 {
		cause := "group %s has given up %s"
		if q.FailedShared {
			cause = "group %s and the queues that share its dead-letter topic have given up %s"
		}
		problems = append(problems, problem.Problem{
			Kind: problem.QueueFailed, Subject: problem.Group(q.Group),
			Cause:   fmt.Sprintf(cause, prose.Quote(q.Group), prose.Count(*q.Failed, "job")),
			Detail:  "the dead letters are in " + q.DeadLetterTopic,
			Fix:     "fix the cause and replay them, or add --from end to discard them",
			Command: advice.Command("queue replay", advice.Operand(q.Topic), "--group", q.Group),
		})
	}
	if q.configured && valueOf(q.Waiting) > 0 && valueOf(q.Workers) == 0 && (!q.Started || q.unchanged >= workerGrace) {
		problems = append(problems, problem.Problem{
			Kind: problem.QueueNoWorker, Subject: problem.Group(q.Group),
			Cause:  fmt.Sprintf("group %s has no worker for %s", prose.Quote(q.Group), prose.Count(*q.Waiting, "waiting job")),
			Detail: "the queue is " + q.Topic,
			Fix:    "start a worker in that share group, or delete the queue if nobody needs it",
		})
	}
	return problems
}

// listProblems returns the problems of all groups for the broker's health checks.
func listProblems(groups map[string]status, hideTopics bool) (listed []problem.Problem) {
	counts := map[problem.Kind]int{}
	var overflowed []problem.Kind
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		for _, p := range groups[group].listed(group) {
			if hideTopics {
				p.Detail, p.Command = "", advice.Command("explain group", advice.Operand(group))
				p.Fix = "see the topics and the fix"
			}
			counts[p.Kind]++
			if counts[p.Kind] <= maxOfKind {
				listed = append(listed, p)
			} else if counts[p.Kind] == maxOfKind+1 {
				overflowed = append(overflowed, p.Kind)
			}
		}
	}
	for _, kind := range overflowed {
		listed = append(listed, problem.Problem{
			Kind: kind, Cause: fmt.Sprintf("%s also applies to %s", kind.Name, prose.Count(counts[kind]-maxOfKind, "other group")),
			Fix: "they are listed once the first ones are fixed",
		})
	}
	return listed
}
