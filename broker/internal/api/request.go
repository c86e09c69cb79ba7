package api

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/wire"
)

// Request is a parsed request and its sender. It is passed by value, so that it costs no allocation.
type Request struct {
	*wire.Request
	Principal Principal

	authorizer Authorizer
}

// Authorized reports whether the sender may perform op on a resource. Without an authorizer, everyone may.
func (r Request) Authorized(op kmsg.ACLOperation, on Resource) bool {
	return r.authorizer == nil || r.authorizer.Authorize(r, op, on)
}

// AuthorizedOperations returns what the sender may do with a resource, as the bit field of KIP-430.
func (r Request) AuthorizedOperations(on Resource) int32 {
	bits := operationsOn(on.Type)
	for op := kmsg.ACLOperation(0); bits>>op != 0; op++ {
		if bits&(1<<op) != 0 && !r.Authorized(op, on) {
			bits &^= 1 << op
		}
	}
	return bits
}

// Sender returns the log attribute that says who sent the request.
func (r Request) Sender() slog.Attr {
	attrs := []any{"principal", r.Principal.String(), "client", r.ClientID}
	if r.Conn != nil && r.Conn.Remote != nil {
		attrs = append(attrs, "address", r.Conn.Remote.String())
	}
	return slog.Group("by", attrs...)
}
