package formation

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"gregor/broker/internal/quorum/quorumtest"
	"gregor/internal/testkit/seedtest"
)

// The delays spread the forming over a few seconds, so that the crashes fall between any two of its steps.
func TestCrashesWhileAClusterForms(t *testing.T) {
	for seed := range seedtest.RangeShort(t, 3, 1) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *testCluster) {
				random := rand.New(rand.NewPCG(seed, 0))
				c.machines[random.IntN(3)].runAsSingleBroker("single")
				c.network.SetFaults(quorumtest.Faults{MaxDelay: 30 * time.Millisecond})
				for _, m := range c.machines {
					m.launch()
				}
				for range 8 {
					pass(time.Duration(random.IntN(500)) * time.Millisecond)
					m := c.machines[random.IntN(3)]
					m.kill()
					m.launch()
				}
				for _, m := range c.machines {
					m.awaitReady()
				}
				c.expectVoters(c.a, c.b, c.c)
			})
		})
	}
}
