package brokerview

import (
	"gregor/broker/internal/core/relay"
	"gregor/internal/problem"
)

// findings is the share of one broker in the problems of the cluster.
type findings struct {
	// Only its leader counts a partition that lacks replicas, so that these add up to the figures of the cluster.
	UnderReplicated, UnderMinISR problem.Partitions
	Failed                       problem.Partitions // replicas here that cannot be used
	FailureCause                 string             // of the first that is named
	AwayVoters                   []int32            // known only to the leader of the quorum
	Problems                     problem.List
}

// findings returns what p and the checks say about this broker.
func (a *Reporter) findings(p placement) findings {
	c := p.Cluster
	self := c.Node(a.NodeID)
	f := findings{
		UnderReplicated: c.UnderReplicated, UnderMinISR: c.UnderMinISR, Failed: self.Failed, FailureCause: self.Failure,
		Problems: a.Checks(),
	}
	if c.Quorum != nil {
		f.AwayVoters = c.Quorum.Away
	}
	return f
}

// addTo adds the findings of another broker to this broker's view.
func (f findings) addTo(c *problem.Cluster, broker int32) {
	c.UnderReplicated.Merge(f.UnderReplicated)
	c.UnderMinISR.Merge(f.UnderMinISR)
	n := c.Node(broker)
	n.Failed, n.Failure = f.Failed, f.FailureCause
	if c.Quorum != nil {
		c.Quorum.Away = append(c.Quorum.Away, f.AwayVoters...)
	}
}

func addSilent(c *problem.Cluster, silent []relay.Unreachable) {
	for _, s := range silent {
		if !s.Unsupported { // Apache Kafka has no problems to tell
			c.Node(s.Broker).Silence = "(" + s.Reason + ")"
		}
	}
}
