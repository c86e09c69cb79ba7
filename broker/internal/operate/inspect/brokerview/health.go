package brokerview

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/internal/problem"
)

// formingTime is how long after its start a broker without topics expects the other nodes to register.
const formingTime = 30 * time.Second

// healthScope is the parameter of askHealth.
type healthScope struct {
	// Local leaves the other brokers out.
	Local bool `json:"local"`
}

// problems returns what the checks of this broker have found.
func (a *answers) problems(_ context.Context, req api.Request, _ struct{}) ([]problem.Problem, error) {
	return visibleTo(req, a.Problems()), nil
}

// health returns the problems of the whole cluster, for a command that can reach only this broker. The trouble of
// another broker is a warning here, unless it keeps producers from writing.
func (a *answers) health(ctx context.Context, req api.Request, scope healthScope) ([]problem.Problem, error) {
	c := a.registry.Caller(req)
	live := c.Cluster()
	all := visibleTo(req, append(a.Problems(), a.underMinISR(req)...))
	if scope.Local {
		return all, nil
	}
	all = append(all, visibleTo(req, a.unregistered(live))...)
	others := slices.DeleteFunc(live.IDs(), func(id int32) bool { return id == live.Self })
	// A broker that is silent may run Apache Kafka. If it has failed, its replicas fall out of sync, which shows.
	replies, _, _ := relay.AskEach(ctx, c, others, askHealth, func(int32) healthScope { return healthScope{Local: true} })
	for _, r := range replies {
		for _, p := range r.Value {
			p.Fails = p.Kind == problem.UnderMinISR
			if !slices.ContainsFunc(all, func(known problem.Problem) bool { return known.String() == p.String() }) {
				all = append(all, p)
			}
		}
	}
	return all, nil
}

// visibleTo tells every user whether there is a problem, but the details only to those who may describe the cluster.
func visibleTo(req api.Request, problems []problem.Problem) []problem.Problem {
	if len(problems) > 0 && !req.May(api.Describe, api.Cluster()) {
		for i, p := range problems {
			problems[i] = p.Redacted("the details need DESCRIBE on the cluster")
		}
	}
	return problems
}

// underMinISR reports the partitions that this broker leads and that reject writes.
func (a *answers) underMinISR(req api.Request) []problem.Problem {
	var set partitionSet
	for _, t := range a.Catalog.All() {
		for _, p := range t.Partitions() {
			if p.UnderMinISR() {
				set.add(req, p)
			}
		}
	}
	if set.Count == 0 {
		return nil
	}
	return []problem.Problem{{Kind: problem.UnderMinISR, Fails: true, Cause: fmt.Sprintf(
		"writes with acks=all fail on %s with fewer in-sync replicas than min.insync.replicas%s; bring the other "+
			"replicas back", prose.Count(set.Count, "partition"), strings.TrimSuffix(set.examples(), "."))}}
}

// unregistered reports the members of the quorum that do not serve as brokers.
func (a *answers) unregistered(live *cluster.Snapshot) (problems []problem.Problem) {
	if a.Quorum == nil {
		return nil
	}
	forming := len(a.Catalog.All()) == 0 && a.Now().Sub(a.started) < formingTime
	for _, m := range a.Quorum().Members {
		if !live.IsLive(m.Node) {
			problems = append(problems, problem.Problem{Kind: problem.UnregisteredBroker, Fails: forming, Cause: fmt.Sprintf(
				"node %d is down, still starting, or cut off from the leader of the quorum; see gregor cluster status",
				m.Node)})
		}
	}
	return problems
}
