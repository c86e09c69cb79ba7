package liveness

import (
	"testing"
	"time"

	"gregor/broker/internal/core/cluster"
	"gregor/internal/problem"
	"gregor/internal/protocol"
)

func TestBrokerThatLosesLargePacketsIsSilentUntilTheyPass(t *testing.T) {
	run(t, serving, func(f *fixture) {
		f.become(losingLargePackets)
		f.after(protocol.PaddingInterval+2*timeout, Silent, 1)
		f.after(time.Minute, Silent, 1)
		if p := f.Problems(); len(p) != 1 || p[0].Kind != problem.LargePacketsLost {
			f.t.Errorf("the problems are %v", p)
		}
		f.cache.Set(&cluster.Snapshot{Self: 1})
		f.after(time.Minute, Silent, 1)
		if len(f.Problems()) != 1 {
			f.t.Error("the problem has ended with the broker's registration")
		}
		f.register(1)
		f.become(serving)
		f.after(time.Minute, Healthy, 2)
		if p := f.Problems(); p != nil {
			f.t.Errorf("after the repair, the problems are %v", p)
		}
	})
}
