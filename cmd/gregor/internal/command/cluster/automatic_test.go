package cluster

import (
	"encoding/json"
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/client/topology"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/protocol/placement"
)

func TestStatusOfAReplacement(t *testing.T) {
	var auto *automatic
	clitest.Check(t, json.Unmarshal([]byte(`{"queued":7,"absent":[{"broker":4,"replicas":1,"replace_in_ms":89500}],
		"moves":[{"topic":"t","partition":0,"from":[1,3],"to":[1,2],"reason":"broker 3 is gone"}]}`), &auto))
	c := &topology.Cluster{Controller: 1, Brokers: []topology.Broker{
		{ID: 1, State: topology.Up}, {ID: 2, State: topology.Up}, {ID: 3, State: topology.Down},
	}}
	st := assess(c, nil, []placement.Move{auto.Moves[0].Move}, nil, nil)
	st.addAutomatic(auto)
	st.judge(nil)
	var page strings.Builder
	clitest.Check(t, terminal.WritePage(&page, st.show))
	contains(t, &page, "t-0 1,3 1,2 0B 0B broker 3 is gone", "1 in progress, 7 queued", "rebuilt in 1m30s")
	contains(t, st.Problems, "[broker 3 is down, and its replicas are being rebuilt on the others]")
}
