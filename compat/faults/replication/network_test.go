package replication

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"gregor/compat/internal/proxy"
)

// networkFaults affect only what brokers send to each other, which includes the messages of the built-in quorum.
func (c *campaign) networkFaults() []fault {
	return []fault{
		{name: "isolate", begin: c.isolate, tolerated: true},
		{name: "cut from the other brokers", begin: withBoth(c.cluster, c.separate)},
		{name: "cut from one broker", begin: c.cutPair},
		{name: "cut all from each other", begin: c.cutAll, everywhere: true},
		{name: "drop what it sends", begin: withBoth(c.cluster, c.dropPackets)},
		{name: "drop what it receives", begin: withBoth(c.cluster, reversed(c.dropPackets))},
		{name: "block its connections", begin: withBoth(c.cluster, c.blockConnections)},
		{name: "block connections to it", begin: withBoth(c.cluster, reversed(c.blockConnections))},
		{name: "drop responses", begin: func(n *node) func() { return n.proxy.Stall(proxy.Responses, nil) }},
		{name: "refuse connections", begin: refuse},
		{name: "delay", begin: delay, tolerated: true},
	}
}

// cut is a fault between two brokers.
type cut func(from, to *node) (end func())

func reversed(f cut) cut { return func(from, to *node) func() { return f(to, from) } }

// withBoth applies a cut between the victim and each of the other brokers.
func withBoth(c *cluster, f cut) func(*node) func() {
	return func(n *node) func() { return inOrder(f(n, c.others(n)[0]), f(n, c.others(n)[1])) }
}

// stall holds back one or both directions of the connections that client opens to server. A connection that its owner
// has already closed is held too, so that nothing slips through.
func (c *cluster) stall(client, server *node, direction proxy.Direction) func() {
	return server.proxy.Stall(direction, func(from net.Addr) bool {
		owner := c.owner(from.String(), server.proxy.Addr)
		return owner == client || owner == nil
	})
}

// blockConnections acts like a firewall: connections work only if they are opened in the other direction.
func (c *cluster) blockConnections(from, to *node) func() { return c.stall(from, to, proxy.Both) }

// dropPackets lets no data travel in one direction, whichever broker has opened the connection.
func (c *cluster) dropPackets(from, to *node) func() {
	return inOrder(c.stall(from, to, proxy.Requests), c.stall(to, from, proxy.Responses))
}

func (c *cluster) separate(a, b *node) func() {
	return inOrder(c.blockConnections(a, b), c.blockConnections(b, a))
}

func (c *campaign) cutPair(n *node) func() { return c.separate(n, c.others(n)[c.random.IntN(2)]) }

// cutAll leaves no majority anywhere.
func (c *cluster) cutAll(*node) func() {
	return inOrder(withBoth(c, c.separate)(c.nodes[0]), c.separate(c.nodes[1], c.nodes[2]))
}

// isolate leaves a broker nothing but its clients.
func (c *cluster) isolate(n *node) func() {
	return inOrder(withBoth(c, c.separate)(n), c.store.disconnect(n.id))
}

// refuse makes a live broker look dead to the others.
func refuse(n *node) func() {
	n.proxy.SetRefusing(true)
	return func() { n.proxy.SetRefusing(false) }
}

func delay(n *node) func() {
	n.proxy.SetDelay(200 * time.Millisecond)
	return func() { n.proxy.SetDelay(0) }
}

// owner returns the broker that has the socket of a connection open, or nil. All brokers connect from 127.0.0.1, so
// the address does not tell them apart.
func (c *cluster) owner(local, remote string) *node {
	const attempts = 3 // the kernel skips lines of its table if other sockets close during the read
	socket := ""
	for i := 0; i < attempts && socket == ""; i++ {
		socket = findSocket(local, remote)
	}
	for _, n := range c.nodes {
		if slices.Contains(n.openFiles(), socket) {
			return n
		}
	}
	return nil
}

// findSocket returns what a file descriptor of a connection on loopback links to, or "".
func findSocket(local, remote string) string {
	const localAddress, remoteAddress, inode = 1, 2, 9
	port := func(addr string) string { return fmt.Sprintf(":%04X", netip.MustParseAddrPort(addr).Port()) }
	from, to := port(local), port(remote)
	table, _ := os.ReadFile("/proc/net/tcp") // an unreadable table has no sockets
	for line := range strings.Lines(string(table)) {
		f := strings.Fields(line)
		if len(f) > inode && strings.HasSuffix(f[localAddress], from) && strings.HasSuffix(f[remoteAddress], to) {
			return "socket:[" + f[inode] + "]"
		}
	}
	return ""
}
