package network

import (
	"context"
	"net"
	"net/netip"
)

// Network connects, listens and looks up names, with the signatures of package net.
type Network interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
	Listen(ctx context.Context, network, address string) (net.Listener, error)
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// System is the network of the operating system.
type System struct{}

// DialContext implements Network.
func (System) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, network, address)
}

// Listen implements Network.
func (System) Listen(ctx context.Context, network, address string) (net.Listener, error) {
	return new(net.ListenConfig).Listen(ctx, network, address)
}

// LookupNetIP implements Network.
func (System) LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, network, host)
}
