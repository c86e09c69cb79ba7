package automove

import (
	"testing"
	"time"

	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
)

// balanced returns three brokers that have been balanced, with four replicas each.
func balanced(t *testing.T) *world {
	w := newWorld(t, 3, balanceKey+"=true", maxMovesKey+"=2")
	w.add(6, 0, 1)
	w.work(3 * time.Minute)
	w.wantReplicas(4, 4, 4)
	return w
}

// wantRest checks that an hour passes without a move.
func (w *world) wantRest() {
	w.t.Helper()
	w.wantClean()
	before := w.mover.Ended(protocol.Balance, true)
	if w.work(time.Hour); w.mover.Ended(protocol.Balance, true) != before {
		w.t.Fatalf("more moves:\n%s", &w.log)
	}
}

func TestBalancingIsOffByDefault(t *testing.T) {
	w := newWorld(t, 3)
	w.add(6, 0, 1)
	w.wantRest()
}

func TestBalancesWhenABrokerJoins(t *testing.T) {
	w := balanced(t)
	w.start(3)
	w.pass(50 * time.Second)
	w.wantMoving(0)
	w.pass(10 * time.Second)
	w.elect()
	w.work(3 * time.Minute)
	w.wantReplicas(3, 3, 3, 3)
	w.wantContains(&w.log, `reason="broker 3 has joined" result=finished`)
	w.add(4, 0) // neither this nor a restart is a reason
	w.stop(3)
	w.pass(0)
	w.start(3)
	w.elect()
	w.wantRest()
}

func TestBalancesWhenADiskFills(t *testing.T) {
	w := balanced(t)
	w.disks[0] = placement.Disk{Total: 20 * gib, Free: 6 * gib}
	w.work(3 * time.Minute)
	w.wantReplicas(2, 5, 5)
	w.wantContains(&w.log, "the disk of broker 0 is 90 % full")
	w.wantRest()
}

func TestNoBalanceWhileABrokerIsAway(t *testing.T) {
	w := balanced(t)
	w.order(protocol.MoveOrder{Begin: []int32{1}})
	w.stop(1)
	w.start(3)
	w.wantRest()
}

func TestADrainedBrokerStaysEmpty(t *testing.T) {
	w := balanced(t)
	for n := range w.partitions { // all of it is over between two steps
		w.reassign(n, 0, 1)
	}
	w.finish()
	w.pass(0)
	w.elect()
	w.start(3)
	w.work(5 * time.Minute)
	w.wantReplicas(4, 4, 0, 4)
	w.order(protocol.MoveOrder{End: []int32{2}})
	w.work(5 * time.Minute)
	w.wantReplicas(3, 3, 3, 3)
}
