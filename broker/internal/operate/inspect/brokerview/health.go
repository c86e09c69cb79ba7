package brokerview

import (
	"context"
	"slices"
	"time"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/internal/problem"
)

// formingTime is how long after its start a broker without topics expects the other nodes to register.
const formingTime = 30 * time.Second

// Problems returns all that this broker knows without asking another, for the routes without a login. It does not wait.
func (a *Reporter) Problems() problem.List {
	req := a.registry.Unrestricted().Request()
	p := a.placement(req)
	p.Cluster.HideNames()
	p.nextFailure.HideNames()
	p.fewReplicas = problem.Partitions{Count: p.fewReplicas.Count}
	all := problem.Join(a.Checks(), a.measured(req), p.Cluster.Problems(), p.redundancyProblems())
	for i, found := range all {
		all[i] = found.Public()
		if found.Subject.Type == problem.GroupType {
			all[i].Subject = found.Subject // for the metrics, which name every group; it is part of no text
		}
	}
	return all
}

// ownProblems answers a command that asks every broker, and judges the metadata itself.
func (a *Reporter) ownProblems(_ context.Context, req api.Request, scope problem.Scope) (problem.List, error) {
	all := a.Checks()
	if scope.All {
		p := a.placement(req)
		failed := p.Cluster.Problems().Where(func(p problem.Problem) bool { return p.Kind == problem.FailedReplicas })
		all = problem.Join(all, a.measured(req), failed, clusterWide(req, p.redundancyProblems()))
	}
	return visibleTo(req, all), nil
}

func (a *Reporter) answerFindings(_ context.Context, req api.Request, _ struct{}) (findings, error) {
	f := a.findings(a.placement(req))
	f.Problems = visibleTo(req, append(f.Problems, a.measured(req)...))
	if !req.May(api.Describe, api.Cluster()) {
		some := func(s problem.Partitions) problem.Partitions { return problem.Partitions{Count: min(s.Count, 1)} }
		f = findings{UnderMinISR: some(f.UnderMinISR), Failed: some(f.Failed), Problems: f.Problems}
	}
	return f, nil
}

// health returns the problems of the whole cluster, for a command that can reach only this broker.
func (a *Reporter) health(ctx context.Context, req api.Request, _ problem.Scope) (problem.List, error) {
	p := a.placement(req)
	others, err := askOthers(ctx, a.registry.Caller(req), p.Cluster)
	if err != nil {
		return nil, err
	}
	own := visibleTo(req, append(a.Checks(), a.measured(req)...))
	forming := a.Now().Sub(a.started) < formingTime && len(a.Catalog.Unsorted()) == 0
	derived := append(p.Cluster.Problems().SeenByBroker(forming), p.redundancyProblems()...)
	return problem.Join(own, others, clusterWide(req, derived)), nil
}

// askOthers adds the findings of the other brokers to view, and returns their problems.
func askOthers(ctx context.Context, c relay.Caller, view *problem.Cluster) (all problem.List, err error) {
	live := c.Cluster()
	others := slices.DeleteFunc(live.IDs(), func(id int32) bool { return id == live.Self })
	replies, silent, err := relay.AskEach(ctx, c, others, askFindings, func(int32) struct{} { return struct{}{} })
	if err != nil {
		return nil, err
	}
	for _, r := range replies {
		r.Value.addTo(view, r.Broker)
		all = append(all, r.Value.Problems...)
	}
	addSilent(view, silent)
	return all.OfAnotherBroker(), nil
}
