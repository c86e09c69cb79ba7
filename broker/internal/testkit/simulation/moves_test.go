//go:build simulation

package simulation

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"gregor/broker/internal/mirror/control"
	"gregor/internal/admin/inventory"
	"gregor/internal/testkit/apptest"
	"gregor/internal/testkit/seedtest"
)

func TestApplicationSurvivesMoves(t *testing.T) {
	names := slices.Sorted(maps.Keys(moves()))
	for seed := range seedtest.Range(t, 6) {
		move := names[seed%uint64(len(names))]
		t.Run(fmt.Sprint("seed=", seed, "/", move), func(t *testing.T) {
			mustPass(t, RunMoves, Options{Seed: seed, Move: move})
		})
	}
}

// Each case makes the mirror leave one kind of state behind without a word, and requires that an invariant breaks.
func TestApplicationFindsWhatAMirrorLeavesBehind(t *testing.T) {
	tests := map[inventory.Kind]error{
		inventory.ShareProgress: apptest.ErrRepeated,
		inventory.Deliveries:    apptest.ErrReminders,
		inventory.GroupSettings: apptest.ErrJobs,
		inventory.Quotas:        apptest.ErrLimits,
	}
	for kind, want := range tests {
		t.Run(string(kind), func(t *testing.T) {
			hook := change(func(c *control.Config) { c.Without = kind })
			result := simulate(t, RunMoves, Options{Seed: seedtest.One(t), Move: "promote", Hook: hook})
			if !errors.Is(result.Violation, want) {
				t.Fatalf("got the violation %v, want %v", result.Violation, want)
			}
			t.Log(result.Violation)
		})
	}
}
