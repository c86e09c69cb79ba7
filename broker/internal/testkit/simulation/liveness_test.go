//go:build simulation

package simulation

import (
	"flag"
	"fmt"
	"testing"

	"gregor/internal/testkit/seedtest"
)

var application = flag.Bool("application", true, "whether TestSoundCoreServes runs the application, which costs the most")

func TestSoundCoreServes(t *testing.T) {
	for seed := range seedtest.Range(t, 2) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			o := Options{Seed: seed, Application: *application, Faults: faultsOr(nil)}
			if result := mustPass(t, RunLiveness, o); result.Violation == nil {
				t.Logf("seed %d: the longest wait of a producer is %v", seed, result.Faults[0].LongestWait)
			}
		})
	}
}
