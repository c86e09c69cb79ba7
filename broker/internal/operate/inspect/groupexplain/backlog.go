package groupexplain

import (
	"context"
	"fmt"
	"slices"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// backlogNotes puts the problems and the queues of a group into sentences, and adds their commands to commands.
func backlogNotes(b protocol.Backlog, commands *advice.Texts) (notes []string) {
	for _, p := range b.Problems {
		text := slices.Clone(p.Text())
		text[0] = paragraph(text[0])
		if p.Command == "" { // a full stop would be copied with the command
			text[len(text)-1] += "."
		}
		notes = append(notes, commands.Add(text))
	}
	for _, q := range b.Queues {
		if valueOf(q.Failed) > 0 && !hasProblem(b, problem.QueueFailed) {
			notes = append(notes, fmt.Sprintf("%s has %s.", q.DeadLetterTopic, prose.Count(*q.Failed, "dead letter")))
		}
	}
	if b.ExpiredLocks > 0 && !hasProblem(b, problem.QueueLocksExpire) {
		notes = append(notes, fmt.Sprintf("The group has let %s expire lately, so those jobs can run again.",
			prose.Count(b.ExpiredLocks, "lock")))
	}
	return slices.Compact(notes)
}

func hasProblem(b protocol.Backlog, kind problem.Kind) bool {
	return slices.ContainsFunc(b.Problems, func(p problem.Problem) bool { return p.Kind == kind })
}

// gapNotes tells of offsets below the log start for which no loss is on record, as after a trim or a restart.
func (f *facts) gapNotes() []string {
	var offsets int64
	for _, p := range f.view.Partitions {
		if p.Deleted() && p.Skips.Count(*p.Offset, *p.Start) > 1 { // a single one is usually a transaction marker
			offsets += p.Skips.Count(*p.Offset, *p.Start)
		}
	}
	if offsets == 0 || hasProblem(f.backlog, problem.UnreadDeleted) {
		return nil
	}
	return []string{fmt.Sprintf("The group will skip %s that retention or a trim has deleted.", prose.Count(offsets, "offset"))}
}

// explainUnstarted explains a group that does not exist. It reports false unless a queue waits for that group.
func (c Config) explainUnstarted(ctx context.Context, req api.Request, id string) (Explanation, bool) {
	b, err := c.Backlog.Describe(ctx, req, protocol.Subject{Name: id})
	e := Explanation{
		Group: id, Type: "share", State: "Empty", Coordinator: -1, Verdict: Idle,
		Consumers: []Consumer{}, Rebalances: []Rebalance{}, Incidents: []Event{}, Silent: []relay.Unreachable{},
	}
	e.Notes = backlogNotes(b, &e.Advice)
	if len(b.Problems) > 0 {
		e.Verdict = Affected
	}
	e.Summary = append(slices.Clone(e.Notes), "The group belongs to a queue, and no worker has joined it yet.")
	return e, err == nil && len(b.Queues) > 0
}
