// Package web has what the handlers of the console and the HTTP API share: routes, errors, parameters, JSON and event
// streams.
//
// A handler returns an error instead of writing one. Package console turns it into application/problem+json below /api
// and into an error page elsewhere; see [ProblemOf]. Before a handler runs, that package has checked the host, the
// origin, the login, the user's quota and the read-only mode. ACLs are checked behind [Request.Caller].
//
// Submissions.mu is a leaf, and the only lock that outlives a request. An [EventStream] owns one goroutine until
// it is closed.
package web
