package listeners

import (
	"cmp"
	"crypto/x509"
	"net"
	"os"
	"strconv"

	"gregor/broker/internal/core/cluster"
	"gregor/internal/config"
	"gregor/wire"
)

// Node is a broker as the client on one connection sees it.
type Node struct {
	ID   int32
	Host string
	Port int32
	Rack *string
}

// Nodes returns the brokers of a snapshot that have a listener of the name that conn came in on.
func (s *Set) Nodes(conn *wire.ConnInfo, live *cluster.Snapshot) []Node {
	nodes := make([]Node, 0, len(live.Brokers))
	for i := range live.Brokers {
		if n, ok := s.node(conn, live, i); ok {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// Node returns one of Nodes. It reports false if the broker is not live or lacks the listener.
func (s *Set) Node(conn *wire.ConnInfo, id int32) (Node, bool) {
	live := s.cluster.Snapshot()
	if i, ok := live.Find(id); ok {
		return s.node(conn, live, i)
	}
	return Node{}, false
}

func (s *Set) node(conn *wire.ConnInfo, live *cluster.Snapshot, i int) (Node, bool) {
	b := &live.Brokers[i]
	n := Node{ID: b.ID}
	if b.Node.Rack != "" {
		n.Rack = &b.Node.Rack
	}
	if b.ID == live.Self {
		n.Host, n.Port = s.advertised(conn)
		return n, true
	}
	e := b.Endpoint(conn.Listener)
	if e == nil {
		return Node{}, false
	}
	n.Host, n.Port = e.Host, e.Port
	return n, true
}

// advertised returns the address of this broker for a client: the configured one, or else the one that the client
// connected to. The added ::1 gives way to the listener's own address, which old clients can parse too.
func (s *Set) advertised(conn *wire.ConnInfo) (host string, port int32) {
	for _, l := range s.settings().Advertised {
		if l.Name == conn.Listener {
			return l.Host, l.Port
		}
	}
	l, _ := named(*s.bound.Load(), conn.Listener)
	if host, port = splitAddr(conn.Local); l.ipv6 != nil {
		host, port = splitAddr(l.addr)
	}
	if config.AdvertiseLocalhost.Of(s.initial) && viaPublishedPort(ipOf(conn.Local), ipOf(conn.Remote), s.gateways()) {
		host = "localhost"
	}
	name := s.kerberosHost(l)
	if secure := s.tls.Listener(conn.Listener); secure != nil {
		return cmp.Or(conn.ServerName, certifiedHost(secure.Chain()[0], cmp.Or(name, l.Host), cmp.Or(name, host))), port
	}
	return cmp.Or(name, host), port
}

// kerberosHost returns the host name of a listener with GSSAPI, or else that of its principal. Clients ask the KDC for
// the host that they are told, so an IP address would not do. It returns "" for other listeners.
func (s *Set) kerberosHost(l listener) string {
	mechanisms := s.sasl.Listener(l.Name)
	if mechanisms == nil || mechanisms.Kerberos() == nil {
		return ""
	}
	if l.Host != "" && net.ParseIP(l.Host) == nil {
		return l.Host
	}
	for _, p := range mechanisms.Kerberos().Keys.Principals() {
		if len(p.Components) == 2 {
			return p.Components[1]
		}
	}
	return ""
}

// certifiedHost returns a name of this broker that a client will find in its certificate, or else the local address.
// It is for clients that have not said which name they used, as Java's do not for a name without a dot.
func certifiedHost(certificate *x509.Certificate, configured, local string) string {
	machine := "localhost"
	if !net.ParseIP(local).IsLoopback() {
		machine, _ = os.Hostname() // no certificate has the empty name
	}
	for _, host := range []string{configured, local, machine} {
		if !net.ParseIP(host).IsUnspecified() && certificate.VerifyHostname(host) == nil {
			return host
		}
	}
	return local
}

// splitAddr returns port 0 for an address without a port number, such as that of a pipe.
func splitAddr(addr net.Addr) (host string, port int32) {
	host, number, err := net.SplitHostPort(addr.String())
	if err != nil {
		return addr.String(), 0
	}
	n, _ := strconv.ParseInt(number, 10, 32)
	return host, int32(n)
}
