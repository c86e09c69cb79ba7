package web

import (
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/security/audit"
)

// API is the path below which the JSON routes are.
const API = "/api/v1"

// Handler serves a request. If it returns an error, it should not have written anything.
type Handler func(w http.ResponseWriter, r *Request) error

// Route is a handler with the requests that it serves. In read-only mode, only GET is served.
type Route struct {
	Method string
	Path   string // a pattern of http.ServeMux, such as API + "/topics/{topic}" or "/{$}"
	Handle Handler
	// Stream marks a response that may last for as long as the client stays. It counts against the limit on streams
	// and has no time limit. Its context ends with the user's session, and when the broker stops.
	Stream bool
	// Public marks a route that needs no login and is served in read-only mode. Its requests have no Caller.
	Public bool
	// MaxForm is the size limit of a page's form, and 0 for all other routes. See [Form].
	MaxForm int64
}

// Get returns a route that only reads.
func Get(path string, h Handler) Route { return Route{Method: http.MethodGet, Path: path, Handle: h} }

// Form returns the route for the form of a page, which [Submissions] reads and carries out once. After a change, the
// handler must answer with [Redirect].
func Form(path string, limit int64, h Handler) Route {
	return Route{Method: http.MethodPost, Path: path, Handle: h, MaxForm: limit}
}

// Post returns a route of the API that changes something.
func Post(path string, h Handler) Route { return Route{Method: http.MethodPost, Path: path, Handle: h} }

// Patch returns a route that changes a part of something.
func Patch(path string, h Handler) Route {
	return Route{Method: http.MethodPatch, Path: path, Handle: h}
}

// Delete returns a route that deletes something.
func Delete(path string, h Handler) Route {
	return Route{Method: http.MethodDelete, Path: path, Handle: h}
}

// Stream returns a GET route with Route.Stream set.
func Stream(path string, h Handler) Route {
	return Route{Method: http.MethodGet, Path: path, Handle: h, Stream: true}
}

// Request is an HTTP request and the user who sent it.
type Request struct {
	*http.Request
	Caller   relay.Caller
	User     string // empty if the console has no login
	BasePath string // what precedes the console's paths behind a proxy; URL does not have it
	ReadOnly bool
	// Restricted is set for a user of the pages who may not describe the cluster.
	Restricted bool
	Memory     *Memory
	AuditLog   *audit.Log // see Audit
	Outcome    Outcome    // set by Redirect, and when a page is rendered
}

// Segment turns any name into one segment of a path. Browsers and routers give "", ".", ".." and "/" a meaning of
// their own even when they are escaped, so these get a leading "~", as do names that start with one.
func Segment(name string) string {
	if name == "" || name == "." || name == ".." || name == "/" || name[0] == '~' {
		name = "~" + name
	}
	return url.PathEscape(name)
}

// Name returns the name in a wildcard of the route's path. It is the inverse of Segment.
func (r *Request) Name(wildcard string) string { return strings.TrimPrefix(r.PathValue(wildcard), "~") }

// From returns the address of the client's connection. Headers that proxies add are not believed.
func (r *Request) From() netip.AddrPort {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // package net has written it
	return from
}
