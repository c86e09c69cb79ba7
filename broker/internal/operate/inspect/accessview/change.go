package accessview

import "context"

// Change is the preview of a change that the user has the right to make. Its texts have no secrets.
type Change struct {
	// Effects has a sentence for each thing that is changed.
	Effects  []string `json:"effects"`
	Warnings []string `json:"warnings"` // never nil
	// LocksOut reports that the user could not undo the change.
	LocksOut bool `json:"locks_out"`
	// Done is the sentence for after the change.
	Done string `json:"-"`

	apply func(context.Context) error
}

func newChange(done string, apply func(context.Context) error, effects ...string) Change {
	return Change{Effects: effects, Warnings: []string{}, Done: done, apply: apply}
}

// Apply makes the change.
func (c Change) Apply(ctx context.Context) error { return c.apply(ctx) }
