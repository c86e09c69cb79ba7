//go:build simulation

package simulation

import (
	"fmt"
	"testing"

	"gregor/broker/internal/tiered/owner"
	"gregor/internal/config"
	"gregor/internal/testkit/seedtest"
)

// asBucket has a broker check the owner of its store as seldom as it does on S3.
func asBucket(pointer any) {
	if c, ok := pointer.(*owner.Config); ok {
		c.Location = config.Store{Bucket: "backup"}
	}
}

func TestApplicationSurvivesTheLossOfAllDisks(t *testing.T) {
	for seed := range seedtest.Range(t, 3) {
		sizes := [][]int{{1, 1, 1}, {1, 1, 1}, {3, 3, 1}}[seed%3]
		t.Run(fmt.Sprint("seed=", seed, "/nodes=", sizes[0]), func(t *testing.T) {
			o := Options{Seed: seed, Hook: asBucket}
			if seed%2 == 0 { // moments expire and packs are rewritten within the run
				o.Settings = map[string]string{"gregor.backup.retention.ms": "60000"}
			}
			result := mustPass(t, func(o Options) Result { return RunRestores(o, sizes...) }, o)
			t.Logf("%+v in %v", result.Totals, result.Lifetime)
		})
	}
}
