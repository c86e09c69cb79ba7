package api

import (
	"net"
	"net/netip"

	"gregor/wire"
)

// Host returns the sender's address as ACLs see it, or the zero value if it has none.
func (r Request) Host() netip.Addr {
	if r.Conn != nil {
		if remote, ok := r.Conn.Remote.(*net.TCPAddr); ok {
			return remote.AddrPort().Addr()
		}
	}
	return netip.Addr{}
}

// As returns an empty request from a user at a host, for checking the rights of someone who is not connected.
func (r *Router) As(principal Principal, host netip.Addr) Request {
	conn := &wire.ConnInfo{Remote: net.TCPAddrFromAddrPort(netip.AddrPortFrom(host, 0))}
	return Request{Request: &wire.Request{Conn: conn}, Principal: principal, authorizer: r.authorizer}
}
