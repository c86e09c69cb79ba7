package automove

import (
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/prose"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// report is what one step has published.
type report struct {
	controller Controller
	at         time.Time
	status     protocol.AutomaticMoves
	problems   []problem.Problem
}

// current returns nil unless this broker is still the controller that made the report.
func (m *Mover) current() *report {
	if m == nil {
		return nil
	}
	if r := m.report.Load(); r != nil && r.controller == m.Active() {
		return r
	}
	return nil
}

// Status returns the status if this broker is the active controller. It does not wait.
func (m *Mover) Status() (s protocol.AutomaticMoves, ok bool) {
	r := m.current()
	if r == nil {
		return s, false
	}
	s = r.status
	s.Absent = slices.Clone(s.Absent)
	for i, a := range s.Absent {
		s.Absent[i].ReplaceInMs = max(a.ReplaceInMs-time.Since(r.at).Milliseconds(), 0)
	}
	return s, true
}

// Problems is the health check. Only the active controller has any, and all are warnings.
func (m *Mover) Problems() []problem.Problem {
	if r := m.current(); r != nil {
		return r.problems
	}
	return nil
}

// Ended returns how many moves of a kind have finished, or have ended otherwise, while this broker was the controller.
func (m *Mover) Ended(kind protocol.MoveKind, finished bool) int64 {
	return m.counter(kind, finished).Load()
}

func (m *Mover) counter(kind protocol.MoveKind, finished bool) *atomic.Int64 {
	byResult := &m.ended[0]
	if kind == protocol.Balance {
		byResult = &m.ended[1]
	}
	if finished {
		return &byResult[0]
	}
	return &byResult[1]
}

func (r *run) publish(v *view) {
	s := protocol.AutomaticMoves{
		Paused: r.state.Paused, Balancing: r.settings.balance, Queued: len(r.plan.queue), Waiting: r.plan.waiting,
		Maintenance: append([]int32{}, r.state.Maintenance...), Drained: append([]int32{}, r.state.Drained...),
		Absent: []protocol.Absence{}, Moves: []protocol.AutomaticMove{},
	}
	if after := r.settings.replaceAfter; after > 0 {
		s.ReplaceAfterMs = new(after.Milliseconds())
		for _, id := range without(slices.Sorted(maps.Keys(r.absent)), r.state.Maintenance...) {
			left := max(after-v.now.Sub(r.absent[id]), 0)
			if slices.Contains(r.state.Gone, id) {
				left = 0
			}
			if v.replicas[id] > 0 {
				s.Absent = append(s.Absent,
					protocol.Absence{Broker: id, Replicas: v.replicas[id], ReplaceInMs: left.Milliseconds()})
			}
		}
	}
	for _, m := range r.state.Moves {
		pr := r.progressOf(v, m.ID)
		s.Moves = append(s.Moves, protocol.AutomaticMove{
			Move: m.Move, Kind: m.Kind, Reason: m.Reason, Copied: pr.copied, Total: pr.total,
		})
	}
	r.report.Store(&report{r.controller, v.now, s, r.problems(v)})
}

func (r *run) problems(v *view) (all []problem.Problem) {
	if r.state.Paused {
		all = append(all, problem.Problem{
			Kind:    problem.MovesPaused,
			Cause:   "automatic moves are paused, so no broker is replaced",
			Fix:     "resume them",
			Command: advice.Command("cluster resume"),
		})
	}
	for _, id := range r.state.Maintenance {
		command := advice.Command("cluster maintenance", id, "--end")
		all = append(all, problem.Problem{
			Kind: problem.Maintenance, Subject: problem.Broker(id),
			Cause:   fmt.Sprintf("broker %d is in maintenance, so it is not replaced if it stays away", id),
			Command: command,
		}.WithFix("when the work is done, run %s", command))
	}
	if r.plan.obstacle.String() != "" {
		p := problem.Problem{Kind: problem.ReplacementBlocked}
		p.Cause = p.Advice.Addf("replicas of broker %s cannot be rebuilt: %s",
			join(r.plan.gone, " and broker "), r.plan.obstacle)
		all = append(all, p)
	}
	for _, id := range r.state.Gone {
		if !v.holders[id] {
			command := advice.Command("cluster remove", id)
			all = append(all, problem.Problem{
				Kind: problem.NodeReplaced, Subject: problem.Broker(id),
				Cause:   fmt.Sprintf("node %d is gone and has no replicas any more, but still belongs to the quorum", id),
				Command: command,
			}.WithFix("start it again or run %s", command))
		}
	}
	stalled := where(r.state.Moves, func(m move) bool { return v.now.Sub(r.progressOf(v, m.ID).advanced) > stalledAfter })
	if len(stalled) > 0 {
		all = append(all, problem.Problem{
			Kind: problem.MoveStalled,
			Cause: fmt.Sprintf("the automatic move of %v has made no progress for %s",
				stalled[0].ID, prose.Duration(stalledAfter)),
			Fix: "if producers write faster than it copies, raise " + rateKey,
		})
	}
	return all
}
