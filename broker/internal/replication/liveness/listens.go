package liveness

import (
	"context"
	"net"
	"strconv"

	"gregor/broker/internal/core/peers"
	"gregor/internal/meta"
)

// Listens reports whether a broker accepts a connection, for a caller that cannot wait for the heartbeats. It sends no
// request, because a broker that has just registered does not serve yet. One without a usable endpoint is not
// suspected.
func Listens(ctx context.Context, dialer peers.Dialer, endpoints []meta.Endpoint) bool {
	e, err := dialer.Endpoint(endpoints)
	if err != nil {
		return true
	}
	dial := dialer.DialContext
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	conn, err := dial(ctx, "tcp", net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
	if err != nil {
		return false
	}
	_ = conn.Close() // nothing was written
	return true
}
