package turnaway

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/wire"
)

// MayBeOutdated reports whether this broker may miss the changes in its cluster. It must then not act as the controller
// for clients, name itself as that, or claim that a topic is missing.
func (g *Gate) MayBeOutdated() bool {
	if g == nil {
		return false
	}
	d := g.diversion.Load()
	return d != nil && !d.except.allButWrites
}

// GuardController makes the routes that change topics answer NOT_CONTROLLER meanwhile. After a closed connection,
// franz-go would try the same controller again.
func (g *Gate) GuardController(routes []api.Route) []api.Route {
	routes = slices.Clone(routes)
	for i, route := range routes {
		if notController(route.Key.Request()) == nil {
			continue
		}
		routes[i].Handle = func(ctx context.Context, req api.Request) wire.Reply {
			if g.MayBeOutdated() {
				return wire.Reply{Body: wire.Message(notController(req.Body))}
			}
			return route.Handle(ctx, req)
		}
	}
	return routes
}

// notController returns the response that sends a client to another controller, or nil if the request is for none.
func notController(req kmsg.Request) kmsg.Response {
	code := kerr.NotController.Code
	switch r := req.(type) {
	case *kmsg.CreateTopicsRequest:
		resp := kmsg.NewPtrCreateTopicsResponse()
		for _, t := range r.Topics {
			out := kmsg.NewCreateTopicsResponseTopic()
			out.Topic, out.ErrorCode = t.Topic, code
			resp.Topics = append(resp.Topics, out)
		}
		return resp
	case *kmsg.DeleteTopicsRequest:
		resp := kmsg.NewPtrDeleteTopicsResponse()
		for _, name := range r.TopicNames {
			resp.Topics = append(resp.Topics, kmsg.DeleteTopicsResponseTopic{Topic: &name, ErrorCode: code})
		}
		for _, t := range r.Topics {
			resp.Topics = append(resp.Topics, kmsg.DeleteTopicsResponseTopic{Topic: t.Topic, TopicID: t.TopicID, ErrorCode: code})
		}
		return resp
	case *kmsg.CreatePartitionsRequest:
		resp := kmsg.NewPtrCreatePartitionsResponse()
		for _, t := range r.Topics {
			resp.Topics = append(resp.Topics, kmsg.CreatePartitionsResponseTopic{Topic: t.Topic, ErrorCode: code})
		}
		return resp
	case *kmsg.AlterPartitionAssignmentsRequest:
		return &kmsg.AlterPartitionAssignmentsResponse{ErrorCode: code}
	case *kmsg.ListPartitionReassignmentsRequest:
		return &kmsg.ListPartitionReassignmentsResponse{ErrorCode: code}
	}
	return nil
}
