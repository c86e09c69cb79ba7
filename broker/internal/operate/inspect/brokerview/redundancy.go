package brokerview

import (
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/operate/inspect/redundancy"
	"gregor/internal/problem"
	planner "gregor/internal/protocol/placement"
)

// newSurvey starts a survey of the registered brokers and the members of the quorum, which c must already have.
func newSurvey(c *problem.Cluster, registered []cluster.Broker) *redundancy.Survey {
	racks := make(map[int32]string, len(registered))
	for _, b := range registered {
		racks[b.ID] = b.Node.Rack
	}
	var nodes []planner.Broker
	for _, id := range c.IDs() {
		nodes = append(nodes, planner.Broker{ID: id, Rack: racks[id]})
	}
	if c.Quorum == nil {
		return redundancy.New(nodes, nil)
	}
	return redundancy.New(nodes, c.Quorum.Voters)
}
