package brokertest

import (
	"fmt"
	"slices"
	"strings"

	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/jobs"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
)

// AwaitStuck waits until the broker lists a kind once, with a text. It hurries the grace periods of jobs.
func (b *Broker) AwaitStuck(kind problem.Kind, text string) {
	b.T.Helper()
	waittest.Until(b.T, func() error {
		Part[*jobs.Supervisor](b).Tick()
		found := b.problemsOfKind(kind)
		if len(found) != 1 || !strings.Contains(found[0].String(), text) {
			return fmt.Errorf("got %v, want one problem with %q", found, text)
		}
		return nil
	})
}

// AwaitUnstuck waits until the broker does not list a kind.
func (b *Broker) AwaitUnstuck(kind problem.Kind) {
	b.T.Helper()
	waittest.Until(b.T, func() error { return waittest.Equal(len(b.problemsOfKind(kind)), 0) })
}

func (b *Broker) problemsOfKind(kind problem.Kind) []problem.Problem {
	return slices.DeleteFunc(Part[*health.Checks](b).Problems(), func(p problem.Problem) bool { return p.Kind != kind })
}
