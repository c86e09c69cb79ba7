package placement

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestEveryPlanKeepsRacksEven(t *testing.T) {
	forRandomClusters(t, func(t *testing.T, c cluster, r *rand.Rand) {
		for i := range c.brokers {
			c.brokers[i].Rack = fmt.Sprint("rack", r.IntN(3))
		}
		check := func(plan string, brokers []Broker, moves []Move) {
			racks, next := RacksOf(brokers), c.after(t, moves)
			for _, p := range next.partitions {
				if _, most := racks.Fullest(p.Replicas); most != racks.EvenShare(len(p.Replicas)) {
					t.Errorf("%s leaves %v on %v", plan, p.ID, p.Replicas)
				}
			}
			if again := Spread(brokers, next.partitions); len(again) > 0 {
				t.Errorf("after %s, Spread moves %v", plan, again)
			}
		}
		check("Balance", c.brokers, Balance(c.brokers, c.partitions))
		moves := Spread(c.brokers, c.partitions)
		check("Spread", c.brokers, moves)

		c = c.after(t, moves)
		moves, _ = Resize(c.brokers, c.partitions, 1+r.IntN(len(c.brokers)), everyTopic)
		check("Resize", c.brokers, moves)
		moves, _ = Drain(c.brokers[1:], c.partitions, []int32{0})
		check("Drain", c.brokers[1:], moves)
		moves, _ = Replace(c.brokers[1:], c.partitions, []int32{0})
		check("Replace", c.brokers[1:], moves)
	})
}
