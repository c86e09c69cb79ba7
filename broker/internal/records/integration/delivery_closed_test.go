package integration_test

import (
	"context"
	"sync"
	"testing"

	"gregor/broker/internal/records/delivery"
	"gregor/broker/internal/records/delivery/deliverystate"
	"gregor/broker/internal/testkit/brokertest"
)

// A mirror cannot be promoted while its source is in a round, and the manual says to close the target first.
func TestRoundIsWithdrawnOnlyIfItsClosedTargetHasNoneOfIt(t *testing.T) {
	for step, failure := range map[string]error{"before append": nil, "after append": context.DeadlineExceeded} {
		brokertest.Subtest(t, step, func(t testing.TB) {
			n := startTopics(t)
			var once sync.Once
			n.intercept.Store(new(func(at string) (err error) {
				if at == step {
					once.Do(func() {
						n.force(target, "gregor.write.enabled", "false")
						err = failure
					})
				}
				return err
			}))
			n.send("a")
			n.awaitProblem("is closed")

			store := brokertest.Part[delivery.Store](n.Broker)
			value, err := store.Load(t.Context(), deliverystate.KeyOf(n.Partition(source, 0)))
			brokertest.Must(t, err)
			if _, inRound, err := delivery.Delivered(value); err != nil || inRound != (failure != nil) {
				t.Errorf("closed %s: in a round: %t, %v", step, inRound, err)
			}
			n.force(target)
			n.want(0, "a")
		})
	}
}
