package automove

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gregor/broker/internal/core/metatree"
	"gregor/internal/admin"
	"gregor/internal/meta"
	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
)

// lose returns five brokers, of which number 2 has just been found gone. Its partitions are moving.
func lose(t *testing.T, partitions int, settings ...string) *world {
	w := newWorld(t, 5, settings...)
	w.add(partitions, 0, 1, 2)
	w.stop(2)
	w.pass(defaultReplaceAfter)
	return w
}

func TestReplacesAfterThirtyMinutesInBatches(t *testing.T) {
	w := newWorld(t, 5, maxMovesKey+"=2")
	w.add(6, 0, 1, 2)
	w.stop(2)
	w.pass(defaultReplaceAfter - 10*time.Second)
	w.wantClean()
	w.pass(time.Minute)
	w.wantMoving(2)
	w.wantContains(w.configs, "/config/brokers/<default>:map[follower.replication.throttled.rate:52428800 "+
		"leader.replication.throttled.rate:52428800]")
	for _, m := range w.run.state.Moves {
		w.wantContains(w.configs["/config/topics/t"][admin.FollowerListKey], fmt.Sprint(m.Partition, ":", m.Added()[0]))
		w.wantContains(w.configs["/config/topics/t"][admin.LeaderListKey], fmt.Sprint(m.Partition, ":0"))
	}
	s, _ := w.mover.Status()
	if m := s.Moves[0]; s.Queued != 4 || m.Reason != "broker 2 is gone" || m.Copied != gib/4 || m.Total != gib {
		t.Errorf("status %+v", s)
	}
	w.work(time.Minute)
	w.wantReplicas(6, 6, 0, 3, 3)
	w.wantClean()
	w.wantContains(&w.log, `reason="broker 2 is gone" result=finished`)
	w.wantContains(w.mover.Problems(), "run gregor cluster remove 2")
	if n := w.mover.Ended(protocol.Replace, true); n != 6 {
		t.Errorf("%d moves counted", n)
	}
	w.members = without(w.members, 2)
	if w.pass(time.Minute); w.mover.Problems() != nil {
		t.Errorf("after the removal: %v", w.mover.Problems())
	}
}

func TestReplacingIsOnByDefaultOnlyInANewQuorum(t *testing.T) {
	w := newWorld(t, 4)
	check(t, w.tree.Multi(t.Context(), meta.DeleteOp(metatree.FoundedPath, meta.AnyVersion), meta.CreateOp("/cluster", nil, meta.Persistent),
		meta.CreateOp(meta.ClusterIDPath, nil, meta.Persistent)))
	check(t, metatree.MarkIfNew(t.Context(), w.tree))
	w.add(1, 0, 1, 2)
	w.stop(2)
	w.pass(time.Hour)
	w.wantMoving(0)
	w.set(replaceKey + "=60000")
	w.pass(time.Minute)
	w.wantMoving(1)

	lose(t, 1, replaceKey+"=-1").wantMoving(0)
	lose(t, 1, "gregor.cluster=", "zookeeper.connect=z:1").wantMoving(0)
}

func TestTheTimeStartsAgainWithAReturnOrANewController(t *testing.T) {
	w := newWorld(t, 4)
	w.add(1, 0, 1, 2)
	w.stop(2)
	w.pass(29 * time.Minute)
	w.start(2)
	w.pass(0)
	w.stop(2)
	w.pass(29 * time.Minute)
	w.elect()
	w.pass(29 * time.Minute)
	w.wantMoving(0)
	w.pass(time.Minute)
	w.wantMoving(1)
}

func TestANewControllerContinuesAfterAnyWrite(t *testing.T) {
	for n := 1; ; n++ {
		w := newWorld(t, 5, maxMovesKey+"=1", replaceKey+"=60000")
		w.add(2, 0, 1, 2)
		w.stop(2)
		w.writesLeft = n
		w.work(6 * time.Minute)
		w.wantReplicas(2, 2, 0, 1, 1)
		w.wantClean()
		if w.writesLeft > 0 {
			return
		}
	}
}

func TestANewControllerDoesNotWaitTheWholeTimeAgain(t *testing.T) {
	w := lose(t, 4, maxMovesKey+"=1")
	w.elect()
	w.work(2 * time.Minute)
	w.wantReplicas(4, 4, 0, 2, 2)
	w.wantClean()
}

func TestMaintenanceAndPauseHoldAReplacement(t *testing.T) {
	w := newWorld(t, 4)
	w.add(1, 0, 1, 2)
	w.stop(2)
	w.order(protocol.MoveOrder{Begin: []int32{2}})
	w.elect()
	w.pass(time.Hour)
	w.wantContains(w.mover.Problems(), "broker 2 is in maintenance")
	w.order(protocol.MoveOrder{End: []int32{2}})
	w.pass(29 * time.Minute)
	w.order(protocol.MoveOrder{Paused: new(true)})
	w.pass(time.Hour)
	w.wantMoving(0)
	w.wantContains(w.mover.Problems(), "gregor cluster resume")
	w.order(protocol.MoveOrder{Paused: new(false)})
	w.pass(10 * time.Second)
	w.wantMoving(1)
}

func TestABrokerInMaintenanceKeepsItsRackAndHoldsNothingUp(t *testing.T) {
	w := newWorld(t, 5)
	for i, rack := range []string{"a", "b", "c", "b", "c"} {
		w.brokers[i].Rack = rack
	}
	w.add(2, 0, 1, 2)
	w.order(protocol.MoveOrder{Begin: []int32{1}})
	w.pass(0)
	w.stop(1)
	w.stop(2)
	w.pass(defaultReplaceAfter)
	w.wantReplicas(2, 2, 0, 0, 2)
}

func TestNothingRash(t *testing.T) {
	for want, prepare := range map[string]func(w *world){
		"2 of 5 brokers are away":       func(w *world) { w.add(1, 0, 1, 2); w.add(1, 0, 1, 3); w.stop(3) },
		"no leader to copy 1 partition": func(w *world) { w.add(1, 2, 0, 1); w.partitions[0].ISR = []int32{2} },
		"out of sync":                   func(w *world) { w.add(1, 0, 1, 2); w.partitions[0].ISR = []int32{0, 2} },
		"free to take 1 replica": func(w *world) { // one is full, and the other is not fit
			w.add(1, 0, 1, 2)
			w.disks[3], w.brokers[4].Fit = placement.Disk{Total: 100 * gib, Free: 10 * gib}, false
		},
		"or has the disk space": func(w *world) { // one has stopped writes, and the other would
			w.add(1, 0, 1, 2)
			w.set("gregor.disk.write.stop.percent=50", "gregor.disk.write.stop.free.bytes=-1")
			w.brokers[3].Full, w.disks[4] = true, placement.Disk{Total: 100 * gib, Free: 50*gib + gib/2}
		},
	} {
		w := newWorld(t, 5)
		prepare(w)
		w.stop(2)
		w.pass(time.Hour)
		w.wantClean()
		w.wantContains(w.mover.Problems(), want)
	}
}

func TestABrokerThatReturnsKeepsItsReplicas(t *testing.T) {
	w := lose(t, 4, maxMovesKey+"=2")
	w.start(2)
	w.pass(time.Minute)
	w.wantMoving(2) // its disk may be empty
	for _, p := range w.partitions {
		p.ISR = []int32{0, 1, 2}
	}
	w.pass(10 * time.Second)
	w.wantReplicas(4, 4, 4, 0, 0)
	w.wantClean()
	w.wantContains(&w.log, "taken back, because broker 2 is back in sync")
}

func TestATargetThatFailsIsGivenUp(t *testing.T) {
	for want, fail := range map[string]func(w *world){
		"broker 3 has failed":     func(w *world) { w.stop(3) },
		"broker 3 is nearly full": func(w *world) { w.disks[3] = placement.Disk{Total: 100 * gib, Free: gib} },
		"broker 3 cannot store":   func(w *world) { w.partitions[0].Offline = []int32{3} },
	} {
		w := lose(t, 1)
		w.wantReplicas(1, 1, 0, 1, 0)
		fail(w)
		w.pass(3 * time.Minute)
		w.work(time.Minute)
		w.wantReplicas(1, 1, 0, 0, 1)
		w.wantClean()
		w.wantContains(&w.log, want)
	}
}

func TestASecondLossRedirectsAMoveAndKeepsItsCopy(t *testing.T) {
	w := lose(t, 1)
	w.stop(1)
	w.work(29 * time.Minute)
	w.wantReplicas(1, 1, 0, 1, 0)
	w.wantMoving(1)
	w.work(2 * time.Minute)
	w.wantReplicas(1, 0, 0, 1, 1)
	w.wantClean()
}

func TestAStalledMoveIsReported(t *testing.T) {
	w := lose(t, 1)
	w.pass(stalledAfter + time.Minute)
	w.wantContains(w.mover.Problems(), "raise gregor.auto.move.rate")
}

func TestAnOperatorsThrottleStays(t *testing.T) {
	w := newWorld(t, 4)
	w.add(1, 0, 1, 2)
	w.configs["/config/brokers/<default>"] = map[string]string{admin.LeaderRateKey: "52428800"}
	w.configs["/config/topics/t"] = map[string]string{admin.LeaderListKey: "0:1,7:1", admin.FollowerListKey: "*"}
	before := fmt.Sprint(w.configs)
	w.stop(2)
	w.pass(defaultReplaceAfter)
	w.wantContains(w.configs, admin.FollowerListKey+":* "+admin.LeaderListKey+":0:1,7:1,0:0,0:2]")
	w.set(rateKey + "=5000")
	w.pass(0)
	w.wantContains(w.configs, admin.FollowerRateKey+":5000 "+admin.LeaderRateKey+":52428800]")
	if w.work(time.Minute); fmt.Sprint(w.configs) != before {
		t.Errorf("configurations %v, were %v", w.configs, before)
	}
}

func TestAnOperatorTakesOverAMove(t *testing.T) {
	w := lose(t, 2, maxMovesKey+"=1")
	n := int(w.run.state.Moves[0].Partition)
	other := 7 - w.partitions[n].Adding[0]
	w.reassign(n, 0, 1, other)
	w.pass(time.Hour)
	w.wantMoving(1)
	if w.partitions[n].Adding[0] != other || len(w.configs) > 0 {
		t.Errorf("partition %v, configurations %v", w.partitions[n], w.configs)
	}
	w.work(2 * time.Minute)
	w.wantReplicas(2, 2, 0, 1, 1)
}

func TestStoredState(t *testing.T) {
	const stored = `{"paused":true,"maintenance":[0],"gone":[2],"moves":[{"topic":"t",` +
		`"partition":0,"from":[0,1,2],"to":[0,1,3],"kind":"replace","reason":"broker 2 is gone","throttled":{` +
		`"follower.replication.throttled.replicas":["0:3"],"leader.replication.throttled.replicas":["0:0","0:1","0:2"]}}],` +
		`"rates":{"follower.replication.throttled.rate":"52428800","leader.replication.throttled.rate":"52428800"}}`
	w := lose(t, 1)
	w.order(protocol.MoveOrder{Paused: new(true), Begin: []int32{0}})
	if data, _, err := w.tree.Get(t.Context(), "/gregor/automatic-moves"); string(data) != stored {
		t.Errorf("got %s, %v", data, err)
	}
}

func TestADrainedBrokerIsNamedIfNoOtherCanReplace(t *testing.T) {
	w := newWorld(t, 4)
	w.add(1, 0, 1, 3)
	w.pass(0)
	w.reassign(0, 0, 1, 2)
	w.finish()
	w.pass(0)
	w.stop(2)
	w.pass(time.Hour)
	w.wantContains(w.mover.Problems(), "gregor cluster maintenance 3 --end")
	w.order(protocol.MoveOrder{End: []int32{3}})
	w.work(time.Hour)
	if replicas := w.partitions[0].Replicas; !slices.Contains(replicas, 3) {
		t.Errorf("the replicas are %v", replicas)
	}
}

func TestAnOperatorsMoveToALostBrokerIsNamed(t *testing.T) {
	w := newWorld(t, 5)
	w.add(1, 0, 1, 2)
	w.pass(0)
	w.stop(2)
	w.reassign(0, 0, 2, 3)
	w.work(time.Hour)
	w.wantMoving(1)
	w.wantContains(w.mover.Problems(), "an operator's reassignment of 1 partition waits for it")
	w.wantContains(w.mover.Problems(), "gregor cluster cancel")
}
