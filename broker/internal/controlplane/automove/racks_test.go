package automove

import (
	"context"
	"testing"
	"time"

	"gregor/broker/internal/core/metanode"
	"gregor/internal/meta"
	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
)

// setRacks takes one letter for each broker.
func (w *world) setRacks(letters string) {
	for i, b := range w.brokers {
		w.brokers[i].Rack = string(letters[b.ID])
	}
}

// racked returns a cluster in which broker 3 is alone in its rack.
func racked(t *testing.T, settings ...string) *world {
	w := newWorld(t, 4, settings...)
	w.setRacks("aabc")
	w.pass(0)
	return w
}

func TestRackGetsItsReplicasBackAfterAReplacement(t *testing.T) {
	w := racked(t, maxMovesKey+"=1")
	w.add(4, 0, 2, 3)
	w.stop(3)
	w.work(defaultReplaceAfter + 5*time.Minute)
	w.wantReplicas(4, 4, 4, 0)
	w.start(3)
	w.setRacks("aabc")
	w.work(80 * time.Second)
	w.elect()
	w.work(5 * time.Minute)
	w.wantReplicas(2, 2, 4, 4)
	w.wantRest()
}

func TestTopicCreatedWithoutARackIsSpreadWhenThereIsRoom(t *testing.T) {
	w := racked(t)
	w.stop(3)
	w.add(2, 0, 1, 2)
	w.pass(0)
	w.start(3)
	w.setRacks("aabc")
	w.disks[3] = placement.Disk{Total: 100 * gib, Free: gib}
	w.wantRest()
	delete(w.disks, 3)
	w.work(3 * time.Minute)
	w.wantReplicas(1, 1, 2, 2)
}

func TestRacksAreAddedToARunningCluster(t *testing.T) {
	w := newWorld(t, 4, replaceKey+"=-1")
	w.add(2, 0, 1, 2)
	w.add(6, 2)
	w.setRacks("aabc")
	w.wantRest()
	w.set()
	w.brokers[0].Rack = ""
	w.wantRest()
	w.setRacks("aabc")
	w.work(3 * time.Minute)
	w.wantReplicas(1, 1, 8, 2)
	w.wantContains(string(w.run.stored), `{"spread":{"0":"a","1":"a","2":"b","3":"c"}}`)
	w.set(balanceKey + "=true")
	w.work(3 * time.Minute)
	w.wantReplicas(3, 3, 3, 3)
	w.wantRest()
}

func TestExplicitAssignmentOutlastsRestarts(t *testing.T) {
	w := racked(t)
	w.add(2, 0, 1, 2)
	w.wantRest()
	w.stop(3)
	w.elect()
	w.pass(time.Minute)
	w.start(3)
	w.setRacks("aabc")
	w.wantRest()
}

func TestNewControllerKnowsTheRackOfABrokerThatIsDown(t *testing.T) {
	w := newWorld(t, 5)
	w.setRacks("abcbc")
	check(t, metanode.RecordBrokers(t.Context(), w.tree, func(context.Context) (map[int32]meta.BrokerNode, error) {
		return map[int32]meta.BrokerNode{1: {Rack: "b"}}, nil
	}))
	w.add(2, 0, 1, 2)
	w.order(protocol.MoveOrder{Begin: []int32{1}})
	w.stop(1)
	w.stop(2)
	w.elect()
	w.pass(defaultReplaceAfter)
	w.wantReplicas(2, 2, 0, 0, 2)
}
