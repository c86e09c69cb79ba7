// Package authn decides who the client of a connection is. A [Listener] gives each connection of a protected listener a
// session, which takes its principal from the client's certificate or from a SASL login. The package serves
// SaslHandshake and SaslAuthenticate, and re-authentication (KIP-368). It ends a session that expires or whose login
// is taken away, and reports logins to the audit log. Package sasl has the mechanisms, and package wire enforces what
// the session admits.
//
// A session belongs to the goroutine of its connection. The package has no locks.
package authn
