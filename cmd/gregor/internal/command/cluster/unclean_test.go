package cluster

import (
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/protocol/placement"
)

func TestCandidatesShowWhatIsLost(t *testing.T) {
	logs := []topology.Log{
		{Broker: 1},
		{Broker: 2, LastEpoch: new(int32(1)), End: new(int64(70)), HighWatermark: new(int64(70))},
		{Broker: 3, LastEpoch: new(int32(2)), End: new(int64(100)), HighWatermark: new(int64(90))},
	}
	e := election{NewLeader: bestLog(logs).Broker, Candidates: candidates(logs)}
	e.ID = placement.ID{Topic: "orders"}
	var out strings.Builder
	clitest.Check(t, terminal.WritePage(&out, func(p *terminal.Page) { showCandidates(p, []election{e}) }))
	contains(t, out.String(), "orders-0 1 - - - -", "orders-0 2 1 70 30 20", "orders-0 3 2 100 0 0", "from offset 100 on")
}

func TestNamedLeaderNeedsAControllerThatKnowsIt(t *testing.T) {
	f := startFake(t, 3)
	f.addTopic("orders", "1", []int32{3, 1, 2})
	f.with(func() { f.partitions[placement.ID{Topic: "orders"}].isr = []int32{3} })
	f.stop(3)
	f.cluster.Fails("would ignore --leader", "elect", "--unclean", "orders", "--leader", "2")
	f.cluster.Fails("--leader needs --unclean", "elect", "orders", "--leader", "2")
}
