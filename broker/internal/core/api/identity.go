package api

import "gregor/wire"

// Identified is a wire.Session that knows who its client is.
type Identified interface {
	// Identity returns the client's principal, and whether the client has proved it.
	Identity() (principal Principal, authenticated bool)
}

// identify takes the sender from the session of the connection, if it has one.
func (r *Request) identify() {
	if r.Conn == nil {
		return
	}
	if session, ok := r.Conn.Session.(Identified); ok {
		r.Principal, r.Authenticated = session.Identity()
	}
}

// loggingIn reports whether the request is part of a SASL login. Those have no user whose quota they could use up.
func (r *Request) loggingIn() bool {
	return r.Conn != nil && r.Conn.Session != nil && r.Conn.Session.Phase() != wire.LoggedIn
}
