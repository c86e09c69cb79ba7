package simnet

import (
	"context"
	"net"
	"net/netip"
	"strconv"
	"syscall"
	"time"
)

const (
	// lookupTimeout is how long a resolver with the usual settings waits for a silent name server.
	lookupTimeout = 10 * time.Second
	backlog       = 1024
	firstFreePort = 61000 // for port 0; above the range of Linux, in case a test dials it on a real socket
	firstPort     = 32768 // of outgoing connections
)

type hostState int

const (
	running hostState = iota
	killed
	poweredOff
)

// Host is the network as one process sees it.
type Host struct {
	network   *Network
	ip        netip.Addr
	state     hostState
	listeners map[uint16]*listener
	dials     uint16
	assigned  uint16 // counts the ports chosen for listeners, so that none is chosen twice
}

// Kill ends the process. What it has written still arrives.
func (h *Host) Kill() { h.network.change(func() { h.end(killed) }) }

// PowerOff makes the machine silent. What it has written and has not arrived is lost.
func (h *Host) PowerOff() { h.network.change(func() { h.end(poweredOff) }) }

func (h *Host) end(state hostState) {
	h.state = state
	clear(h.listeners)
	for c := range h.network.conns {
		if c.peer.host == h && state == poweredOff {
			c.inbox = nil
		}
	}
}

// LookupNetIP resolves a name like the method of net.Resolver.
func (h *Host) LookupNetIP(ctx context.Context, _, name string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(name); err == nil {
		return []netip.Addr{ip}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var ip netip.Addr
	n := h.network
	if err := n.await(ctx, func() bool { ip = n.names[name]; return !n.silentDNS }); err != nil {
		return nil, &net.DNSError{UnwrapErr: err, Err: "i/o timeout", Name: name, IsTimeout: true, IsTemporary: true}
	}
	if !ip.IsValid() {
		return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
	}
	return []netip.Addr{ip}, nil
}

// DialContext connects like the method of net.Dialer.
func (h *Host) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := h.dial(ctx, address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	return c, nil
}

func (h *Host) dial(ctx context.Context, address string) (*conn, error) {
	name, port, err := splitAddress(address)
	if err != nil {
		return nil, err
	}
	ips, err := h.LookupNetIP(ctx, "ip", name)
	if err != nil {
		return nil, err
	}
	time.Sleep(maxDelay) // the handshake, which also keeps a loop of refused dials from stopping virtual time
	var c *conn
	n := h.network
	err = n.await(ctx, func() bool {
		target := n.hosts[ips[0]]
		if h.state != running || target == nil || target.state == poweredOff || n.has(h, target, DropAll|Firewall) {
			return false
		}
		if l := target.listeners[port]; l != nil && len(l.waiting) < backlog {
			h.dials++
			c = connect(h, firstPort+h.dials%firstPort, target, port)
			l.waiting <- c.peer
		}
		return true
	})
	if err == nil && c == nil {
		err = syscall.ECONNREFUSED
	}
	return c, err
}

// Listen binds a port of the machine like the method of net.ListenConfig. The host in address is ignored.
func (h *Host) Listen(_ context.Context, network, address string) (net.Listener, error) {
	_, port, err := splitAddress(address)
	if err != nil {
		return nil, err
	}
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	if port == 0 {
		port = firstFreePort + h.assigned
		h.assigned++
	}
	if h.listeners[port] != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Err: syscall.EADDRINUSE}
	}
	l := &listener{host: h, port: port, waiting: make(chan *conn, backlog)}
	if h.state == running {
		h.listeners[port] = l
	}
	return l, nil
}

func splitAddress(address string) (name string, port uint16, err error) {
	name, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, err
	}
	number, err := strconv.ParseUint(text, 10, 16)
	return name, uint16(number), err
}

func (h *Host) addr(port uint16) net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(h.ip, port))
}

type listener struct {
	host    *Host
	port    uint16
	waiting chan *conn
	closed  bool
}

func (l *listener) Addr() net.Addr { return l.host.addr(l.port) }

func (l *listener) Accept() (net.Conn, error) {
	if c, open := <-l.waiting; open {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l *listener) Close() error {
	l.host.network.mu.Lock()
	defer l.host.network.mu.Unlock()
	if l.closed {
		return net.ErrClosed
	}
	l.closed = true
	delete(l.host.listeners, l.port)
	close(l.waiting)
	for c := range l.waiting {
		c.close()
	}
	return nil
}
