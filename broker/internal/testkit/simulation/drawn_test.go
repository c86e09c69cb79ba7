//go:build simulation

package simulation

import (
	"fmt"
	"iter"
	"os"
	"slices"
	"testing"

	"gregor/internal/testkit/seedtest"
)

// drawnSeeds returns the seeds that the environment asks for, or else those of CI. A run is not repeated exactly, so
// CI has seeds that have passed many times.
func drawnSeeds(t *testing.T) iter.Seq[uint64] {
	if os.Getenv("TEST_SEED") != "" {
		return seedtest.Range(t, 3)
	}
	return slices.Values([]uint64{301002, 301008, 300111})
}

func TestDrawnSetups(t *testing.T) {
	for seed := range drawnSeeds(t) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			result := mustPass(t, RunDrawn, Options{Seed: seed, Faults: faultsOr(nil)})
			t.Logf("%d responses were checked in %v", result.Responses, result.Lifetime)
		})
	}
}
