package network

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"time"
)

// nextAddressAfter is how long an address has before the next one is tried beside it, as in package net.
const nextAddressAfter = 300 * time.Millisecond

// errMoved ends a dial to addresses that a lookup has replaced meanwhile.
var errMoved = errors.New("the host has new addresses")

// DialContext implements Network. The connection is closed when DNS says that its host has moved.
func (h *Hosts) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	name, port, err := net.SplitHostPort(address)
	if err != nil || !isName(name) || !bool(h.cached) {
		return h.Network.DialContext(ctx, network, address)
	}
	addresses, pending, err := h.resolve(ctx, name)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	to := target{network, name, port}
	c, err := h.dialAny(ctx, to, addresses, pending)
	if errors.Is(err, errMoved) {
		c, err = h.dialAny(ctx, to, h.addresses(name), nil)
	}
	if err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	c.host = h.host(name)
	c.host.conns[c] = struct{}{}
	return c, nil
}

func isName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && host != ""
}

func (h *Hosts) addresses(name string) []netip.Addr {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.host(name).addresses
}

type target struct{ network, name, port string }

// dialAny returns the first connection that is made, or else the first error. It gives up with errMoved if the lookup
// that closes pending finds other addresses.
func (h *Hosts) dialAny(ctx context.Context, to target, ips []netip.Addr, pending <-chan struct{}) (*conn, error) {
	if len(ips) == 0 {
		return nil, errMoved
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	made, failed, returned := make(chan *conn), make(chan error, len(ips)), make(chan struct{})
	defer close(returned)
	try := func(ip netip.Addr) {
		c, err := h.Network.DialContext(ctx, to.network, net.JoinHostPort(ip.String(), to.port))
		if err != nil {
			failed <- err
			return
		}
		select {
		case made <- &conn{Conn: c, hosts: h, ip: ip}:
		case <-returned:
			_ = c.Close() // another address was faster
		}
	}
	var errs []error
	for tried := 0; len(errs) < len(ips); {
		var next <-chan time.Time
		if tried < len(ips) {
			go try(ips[tried])
			tried, next = tried+1, time.After(nextAddressAfter)
		}
		select {
		case c := <-made:
			return c, nil
		case err := <-failed:
			errs = append(errs, err)
		case <-next:
		case <-pending:
			now := h.addresses(to.name)
			if pending = nil; slices.ContainsFunc(now, func(ip netip.Addr) bool { return !slices.Contains(ips, ip) }) {
				return nil, errMoved
			}
		}
	}
	return nil, errs[0]
}

// conn is a connection to one address of a host.
type conn struct {
	net.Conn
	hosts *Hosts
	host  *host
	ip    netip.Addr
}

func (c *conn) Close() error {
	c.hosts.mu.Lock()
	delete(c.host.conns, c)
	c.hosts.mu.Unlock()
	return c.Conn.Close()
}
