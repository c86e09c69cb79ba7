package replication

import (
	"net"
	"slices"
	"time"

	"gregor/compat/internal/long"
	"gregor/compat/internal/proxy"
)

// networkFaults affect only what brokers send to each other, which includes the messages of the built-in quorum.
func (c *campaign) networkFaults() []fault {
	// The brokers may disagree about who is at fault in a partial cut, and then wait for a timeout that is too long for
	// the short campaign.
	partial := long.Enabled()
	faults := []fault{
		{name: "isolate", begin: c.isolate, tolerated: true, answers: true},
		{name: "cut from the other brokers", begin: withOthers(c.cluster, c.separate), tolerated: partial, answers: true},
		{name: "cut from one broker", begin: c.cutPair, tolerated: partial},
		{name: "cut all from each other", begin: c.cutAll, everywhere: true},
		{name: "drop what it sends", begin: withOthers(c.cluster, c.dropPackets), tolerated: partial},
		{name: "drop what it receives", begin: withOthers(c.cluster, reversed(c.dropPackets)), tolerated: partial},
		{name: "block its connections", begin: withOthers(c.cluster, c.blockConnections), tolerated: partial},
		{name: "block connections to it", begin: withOthers(c.cluster, reversed(c.blockConnections)), tolerated: partial},
		{name: "drop responses", begin: func(n *node) func() { return n.proxy.Stall(proxy.Responses, nil) }, tolerated: partial},
		{name: "refuse connections", begin: refuse, tolerated: partial},
		{name: "delay", begin: delay, tolerated: true},
	}
	for i := range faults {
		faults[i].separates = true
	}
	return faults
}

// nameFaults are possible if the brokers use a name server of the test.
func (c *campaign) nameFaults() []fault {
	names := c.config.names
	if names == nil {
		return nil
	}
	// The new controller and the new leaders need connections that nobody had before.
	withController := func(*node) func() {
		controller := c.node(c.awaitHealthy().controller)
		end := names.Silence()
		c.note("  killing %v", controller)
		controller.kill()
		return end
	}
	return []fault{
		{name: "silence DNS", begin: func(*node) func() { return names.Silence() }, everywhere: true, tolerated: true},
		{name: "silence DNS, and kill the controller", begin: withController, everywhere: true, alone: true, tolerated: true},
	}
}

// cut is a fault between two brokers.
type cut func(from, to *node) (end func())

func reversed(f cut) cut { return func(from, to *node) func() { return f(to, from) } }

// withOthers applies a cut between the victim and each of the other brokers.
func withOthers(c *cluster, f cut) func(*node) func() {
	return func(n *node) func() {
		var ends []func()
		for _, other := range c.others(n) {
			ends = append(ends, f(n, other))
		}
		return inOrder(ends...)
	}
}

// stall holds back one or both directions of the connections that client opens to server. A connection that its owner
// has already closed is held too, so that nothing slips through.
func (c *cluster) stall(client, server *node, direction proxy.Direction) func() {
	return server.proxy.Stall(direction, func(from net.Addr) bool {
		// All brokers connect from 127.0.0.1, so the address does not tell them apart.
		files := client.currentFiles()
		socket, err := findSocket(from.String(), server.proxy.Addr)
		if err != nil {
			c.t.Errorf("cannot find the owner of the connection from %v: %v", from, err)
		}
		return socket == "" || slices.Contains(files, socket)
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

func (c *campaign) cutPair(n *node) func() {
	other := c.shuffle(c.others(n))[0]
	c.responses.Separate(other.id)
	return c.separate(n, other)
}

// cutAll leaves no majority anywhere.
func (c *cluster) cutAll(*node) func() {
	var ends []func()
	for _, n := range c.nodes {
		ends = append(ends, withOthers(c, c.blockConnections)(n))
	}
	return inOrder(ends...)
}

// isolate leaves a broker nothing but its clients.
func (c *cluster) isolate(n *node) func() {
	return inOrder(withOthers(c, c.separate)(n), c.store.disconnect(n.id))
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
