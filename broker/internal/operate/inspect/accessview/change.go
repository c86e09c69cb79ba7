package accessview

import (
	"context"

	"gregor/broker/internal/core/relay"
	"gregor/internal/protocol"
)

// Change is the preview of a change that the user has the right to make. Its texts have no secrets.
type Change struct {
	// Effects has a sentence for each thing that is changed.
	Effects  []string `json:"effects"`
	Warnings []string `json:"warnings"` // never nil
	// LocksOut reports that the user could not undo the change.
	LocksOut bool `json:"locks_out"`
	// LocksNodesOut is that of protocol.AccessVerdict. It can depend on a password, which a preview lacks.
	LocksNodesOut string `json:"-"`
	// NeedsPreview is set for a change with effects that its form does not suggest.
	NeedsPreview bool `json:"-"`
	// Done is the sentence for after the change.
	Done string `json:"-"`

	apply func(context.Context) error
}

func newChange(done string, apply func(context.Context) error, effects ...string) Change {
	return Change{Effects: effects, Warnings: []string{}, Done: done, apply: apply}
}

// Apply makes the change.
func (c Change) Apply(ctx context.Context) error { return c.apply(ctx) }

// judged returns the change with the verdict about it.
func (c Change) judged(ctx context.Context, caller relay.Caller, in protocol.AccessChange) (Change, error) {
	verdict, err := verdictOn(ctx, caller, in)
	c.Warnings = append(c.Warnings, verdict.Warnings...)
	c.LocksNodesOut = verdict.LocksNodesOut
	return c, err
}

func verdictOn(ctx context.Context, c relay.Caller, in protocol.AccessChange) (protocol.AccessVerdict, error) {
	return relay.Ask(ctx, c, c.Cluster().Self, protocol.JudgeAccess, in)
}
