package api

import (
	"cmp"
	"log/slog"

	"gregor/broker/internal/core/activity"
	"gregor/wire"
)

// Request is a parsed request and its sender. It is passed by value, so that it costs no allocation.
type Request struct {
	*wire.Request
	Principal Principal
	// Authenticated reports whether the sender proved its identity, by SASL or with a certificate.
	Authenticated bool
	// FromBroker reports whether a broker of this cluster sends the request for itself, free of the clients' limits.
	FromBroker bool

	authorizer Authorizer
	activity   *activity.Ledger // nil if nothing is counted
}

// self is how logs name this broker, whose own questions have no principal.
func self() Principal { return Principal{Type: "Broker", Name: "self"} }

// Sender returns the log attribute that says who sent the request.
func (r Request) Sender() slog.Attr {
	attrs := []any{"principal", cmp.Or(r.Principal, self()).String(), "client", r.ClientID}
	if r.Conn != nil && r.Conn.Remote != nil {
		attrs = append(attrs, "address", r.Conn.Remote.String())
	}
	return slog.Group("by", attrs...)
}
