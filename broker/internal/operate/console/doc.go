// Package console is the HTTP listener of the web console and the HTTP API. It decides who gets in; the routes that it
// is given do the rest. A [Set] also puts the schema registry behind the same checks, on a listener of its own.
//
// Each request passes these checks in order: the Host header, the origin, the login, the read-only mode, the user's
// quotas, and the limit on requests or streams. Whether a login is needed follows the settings in effect, so a listener
// with authentication that is added at run time also protects the console.
//
// A form is carried out once, however often it is sent; see web.Submissions.
//
// Bodies, what is decoded from them, and pages of records share one budget; see web.Memory.
//
// Until the first request there is only the listening socket: no routes, templates or sessions.
//
// Locks: connections.mu is a leaf. Server.responding serves only an assertion, which never waits for it.
//
// Goroutines: one that accepts, those of net/http for each connection, and one for each stream, which ends it when
// its user may no longer be there. [Server.Shutdown] returns when no handler uses the broker any more.
package console
