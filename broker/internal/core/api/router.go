package api

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/activity"
	"gregor/internal/limits/quota"
	"gregor/internal/protocol/traits"
	"gregor/wire"
)

// Handler handles one request, under the rules of wire.Handler.
type Handler func(context.Context, Request) wire.Reply

// Respond adapts a function that always has its response at once. A throttle time in the response mutes the client.
func Respond[R kmsg.Request](handle func(context.Context, Request, R) kmsg.Response) Handler {
	return func(ctx context.Context, req Request) wire.Reply {
		resp := handle(ctx, req, req.Body.(R))
		reply := wire.Reply{Body: wire.Message(resp)}
		if t, ok := resp.(kmsg.ThrottleResponse); ok {
			millis, _ := t.Throttle()
			reply.Mute = time.Duration(millis) * time.Millisecond
		}
		return reply
	}
}

// Route connects an API key to its handler. Package traits has what else is known about the requests with that key.
type Route struct {
	Key kmsg.Key
	// MinVersion is 0, except where version 0 was only part of an early access release of Kafka.
	MinVersion int16
	MaxVersion int16
	Handle     Handler
	// Precheck, which may be nil, follows the rules of wire.Config.Precheck.
	Precheck func(Request) wire.Precheck
}

// Router dispatches requests by API key and applies the request and produce quotas. The ApiVersions response and the
// versions that package wire accepts both come from its routes.
type Router struct {
	quotas     *quota.Manager
	authorizer Authorizer
	activity   *activity.Ledger
	routes     []Route             // indexed by key; Handle is nil in the gaps
	private    []Route             // gregor's own APIs, whose keys are far above Kafka's
	isPeer     func(id int32) bool // nil without a cluster
	around     [kmsg.MaxKey + 1]Interceptor
}

// Interceptor handles a request in place of its route, which it can call through serve. Only the time in serve counts
// against the request quota.
type Interceptor func(ctx context.Context, req Request, serve Handler) wire.Reply

// Intercept passes the requests with one of Kafka's keys through an interceptor, except those of HandleOwn. It must
// not be called once requests are being served.
func (r *Router) Intercept(key int16, around Interceptor) { r.around[key] = around }

// NewRouter returns a router without routes. It allows everything until it has an authorizer.
func NewRouter(quotas *quota.Manager) *Router {
	return &Router{quotas: quotas}
}

// SetAuthorizer sets the authorizer. It must not be called once requests are being served.
func (r *Router) SetAuthorizer(authorizer Authorizer) { r.authorizer = authorizer }

// Add adds routes. It must not be called once requests are being served. It panics if a key already has a route,
// because the order of the calls would then decide which handler serves it, and if one of Kafka's keys has no traits.
func (r *Router) Add(routes ...Route) {
	for _, route := range routes {
		if r.route(route.Key.Int16()).Handle != nil {
			panic(fmt.Sprintf("api: key %d (%s) already has a route; add only one of them", route.Key, route.Key.Name()))
		}
		if route.Key > kmsg.MaxKey {
			r.private = append(r.private, route)
			continue
		}
		if !traits.IsDeclared(route.Key.Int16()) {
			panic(fmt.Sprintf("api: key %d (%s) has no traits; give it a full row in internal/protocol/traits/table.go",
				route.Key, route.Key.Name()))
		}
		for len(r.routes) <= int(route.Key) {
			r.routes = append(r.routes, Route{})
		}
		r.routes[route.Key] = route
	}
}

// Routes returns the routes of Kafka's APIs, sorted by key.
func (r *Router) Routes() []Route {
	return slices.DeleteFunc(slices.Clone(r.routes), func(route Route) bool { return route.Handle == nil })
}

// PrivateRoutes returns the routes of gregor's own APIs.
func (r *Router) PrivateRoutes() []Route { return slices.Clone(r.private) }

// Supports implements wire.Config.Supports.
func (r *Router) Supports(key int16) (minVersion, maxVersion int16, ok bool) {
	route := r.route(key)
	return route.MinVersion, route.MaxVersion, route.Handle != nil
}

// Handle implements wire.Handler.
func (r *Router) Handle(ctx context.Context, parsed *wire.Request) wire.Reply {
	if r.route(parsed.Key).Handle == nil {
		return wire.Reply{Close: "no handler for this key"}
	}
	req := r.Identify(parsed)
	if parsed.Key <= kmsg.MaxKey && r.around[parsed.Key] != nil {
		return r.around[parsed.Key](ctx, req, r.serve)
	}
	return r.serve(ctx, req)
}

// serve calls the route of a request, and charges a client's quotas.
func (r *Router) serve(ctx context.Context, req Request) wire.Reply {
	handle := r.route(req.Key).Handle
	if req.loggingIn() {
		reply := handle(ctx, req)
		reply.Exempt = r.Identify(req.Request).FromBroker // its first request may be a large one
		return reply
	}
	if req.FromBroker {
		reply := handle(ctx, req)
		reply.Exempt = true
		return reply
	}
	var began time.Time
	if r.quotas.Any(quota.Request) {
		began = time.Now()
	}
	return r.throttle(req, handle(ctx, req), began)
}

// Precheck implements wire.Config.Precheck. It declines while there is a request quota, which counts only the time in
// Handle.
func (r *Router) Precheck(parsed *wire.Request) wire.Precheck {
	route := r.route(parsed.Key)
	if route.Precheck == nil || r.quotas.Any(quota.Request) {
		return nil
	}
	return route.Precheck(r.Identify(parsed))
}

// HandleOwn handles a request of this broker itself, to which neither ACLs nor quotas apply.
func (r *Router) HandleOwn(ctx context.Context, parsed *wire.Request) wire.Reply {
	route := r.route(parsed.Key)
	if route.Handle == nil {
		return wire.Reply{Close: "no handler for this key"}
	}
	return route.Handle(ctx, Request{Request: parsed, Principal: self(), FromBroker: true})
}

// Identify returns the request as a handler gets it, with its sender and the authorizer.
func (r *Router) Identify(parsed *wire.Request) Request {
	req := Request{Request: parsed, Principal: Anonymous(), authorizer: r.authorizer, activity: r.activity}
	req.identify()
	req.FromBroker = r.fromBroker(req)
	return req
}

func (r *Router) route(key int16) Route {
	if key >= 0 && int(key) < len(r.routes) {
		return r.routes[key]
	}
	for _, route := range r.private {
		if route.Key.Int16() == key {
			return route
		}
	}
	return Route{}
}
