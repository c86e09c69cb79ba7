package brokerview

import (
	"context"
	"slices"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/redundancy"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config/systemtopic"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

// enoughReplicas is the replication factor from which a topic is never reported for having too few.
const enoughReplicas = 3

// placement is what one pass over this broker's metadata finds. It counts all partitions, and names only those that the
// user may describe.
type placement struct {
	ClusterID string
	// Topics and Partitions count what the user may describe, without internal topics.
	Topics, Partitions int
	// Cluster judges only the ISRs of the partitions that this broker leads, since it may not know of moves of others.
	Cluster *problem.Cluster
	Members members
	// fewReplicas has the partitions with fewer replicas than a new topic would get, and wanted the most that one should have.
	fewReplicas problem.Partitions
	wanted      int
	nextFailure *redundancy.Survey
	unsynced    unsyncedTopics
}

func (p placement) quorumLost() bool { return p.Cluster.Quorum != nil && !p.Cluster.Quorum.HasLeader }

func (a *Reporter) placement(req api.Request) placement {
	live, settings := a.registry.Self().Cluster(), a.Settings()
	c := &problem.Cluster{NoController: live.Controller < 0}
	out := placement{ClusterID: a.ClusterID, Cluster: c}
	for _, b := range live.Brokers {
		c.Node(b.ID).Registered = true
	}
	if a.Quorum != nil {
		quorum := a.Quorum()
		out.Members = membersOf(quorum)
		addQuorum(c, quorum, live.Self)
	}
	out.nextFailure = newSurvey(c, live.Brokers)
	self, seesAll := c.Node(live.Self), req.May(api.Describe, api.Cluster())
	for _, t := range a.Catalog.All() {
		partitions, hidden := t.Announced(), !req.May(api.Describe, api.Topic(t.Name))
		if !hidden && !t.Internal && len(partitions) > 0 {
			out.Topics++
			out.Partitions += len(partitions)
		}
		if len(partitions) > 0 && t.Config().FlushMessages > 1 {
			out.unsynced.add(t.Name, hidden)
		}
		factor := int(settings.DefaultReplicationFactor)
		if system := systemtopic.Protected(settings, t.Name); system != nil {
			factor = int(system.Layout(settings).Replication)
		}
		wanted := min(factor, len(live.Brokers), enoughReplicas)
		for _, p := range partitions {
			l, m := p.Leadership(), p.Metadata(live)
			if l.Deleting || m.Leader == replica.NoLeader && hidden && !seesAll {
				continue
			}
			described := problem.Partition{Topic: t.Name, Index: p.Index, Hidden: hidden, Leader: m.Leader, Replicas: m.Replicas}
			if l.IsLeader && l.Replicated() {
				described.ISR, described.Factor, described.MinISR = l.ISR, len(l.Replicas)-len(l.Adding), p.MinISR()
			}
			c.Add(described)
			if !isCopying(m) {
				out.nextFailure.Add(described, int(t.Config().MinInsyncReplicas))
			}
			if err := failure(p); err != nil && self.Failed.Add(t.Name, p.Index, hidden) && self.Failure == "" {
				self.Failure = err.Error()
			}
			if n := len(m.Replicas); n > 0 && n < wanted {
				out.fewReplicas.Add(t.Name, p.Index, hidden)
				out.wanted = max(out.wanted, wanted)
			}
		}
	}
	return out
}

// isCopying reports whether a live replica is outside the ISR, as during a reassignment. It does not use
// Leadership.Adding, which only the replicas know, because all brokers must report the same warnings.
func isCopying(m replica.PartitionMetadata) bool {
	return slices.ContainsFunc(m.Replicas, func(id int32) bool {
		return !slices.Contains(m.ISR, id) && !slices.Contains(m.Offline, id)
	})
}

func failure(p *replica.Partition) error {
	if p.Log != nil {
		return p.Log.Err()
	}
	return p.Err
}

func (p placement) redundancyProblems() []problem.Problem {
	few := p.fewReplicas.Problems(problem.FewReplicas, "there are fewer copies of %s than a new topic would get",
		"unless that is intended, add more with %s", advice.Command("topic replicas", p.wanted, "TOPIC"))
	return slices.Concat(few, p.nextFailure.Problems(), p.unsynced.problems())
}

func ownPlacement(ctx context.Context, c relay.Caller) (placement, error) {
	return relay.Ask(ctx, c, c.Cluster().Self, askPlacement, struct{}{})
}
