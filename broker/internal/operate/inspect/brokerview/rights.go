package brokerview

import (
	"gregor/broker/internal/core/api"
	"gregor/internal/problem"
)

// visibleTo tells every user that there is a problem, but its texts only to those who may describe its subject, and its
// details only to those who may also describe the cluster. It changes problems in place.
func visibleTo(req api.Request, problems []problem.Problem) []problem.Problem {
	for i, p := range problems {
		resource, name := api.Cluster(), "cluster"
		switch p.Subject.Type {
		case problem.TopicType:
			resource, name = api.Topic(p.Subject.Name), "topic"
		case problem.GroupType:
			resource, name = api.Group(p.Subject.Name), "group"
		case problem.TransactionalIDType:
			resource, name = api.TransactionalID(p.Subject.Name), "transactional id"
		}
		if !req.May(api.Describe, resource) {
			problems[i] = p.Redacted("the details need DESCRIBE on the " + name)
		} else if !req.May(api.Describe, api.Cluster()) {
			problems[i].Detail = ""
		}
	}
	return problems
}

// clusterWide is visibleTo for problems that count the partitions of all topics, whichever of them they point to.
func clusterWide(req api.Request, problems []problem.Problem) []problem.Problem {
	if !req.May(api.Describe, api.Cluster()) {
		for i := range problems {
			problems[i].Subject = problem.Subject{}
		}
	}
	return visibleTo(req, problems)
}
