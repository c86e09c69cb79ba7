package config

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"
)

// This file derives a node's listeners from its entry in gregor.cluster, so that all nodes can have the same settings.

// oneNode is the rule for gregor.cluster.address.
type oneNode struct{}

func (oneNode) problem(v any) (string, string) {
	if text := format(v); text != "" {
		if _, err := parseNode(text); err != nil {
			return "", "Value " + err.Error()
		}
	}
	return "", ""
}

func (oneNode) allowed() string { return "HOST:PORT" }

// defaultListener returns the listener of a node that has only its entry in the list. It is on every interface,
// because a machine's own name often resolves to a loopback address there. A loopback entry keeps the node to its
// machine. Until the node has found its entry, the first one stands in for it.
func (c *Cluster) defaultListener() string {
	host, port, _ := net.SplitHostPort(cmp.Or(c.Address, c.Nodes[0]))
	switch {
	case host == "localhost":
		host = "127.0.0.1"
	case !isLoopback(host):
		host = ""
	}
	return "PLAINTEXT://" + net.JoinHostPort(host, port)
}

// clusterAddress makes advertised.listeners and Cluster.Address agree, whichever of them is known.
func (b *builder) clusterAddress() {
	s, c := b.server, &b.server.Cluster
	isInterBroker := func(l Listener) bool { return l.Name == s.InterBrokerListener }
	i := slices.IndexFunc(s.Listeners, isInterBroker)
	if !s.InQuorum() || i < 0 { // a missing listener has been reported
		return
	}
	bound := s.Listeners[i]
	if s.given("listeners") || s.given("port") {
		c.Port = bound.Port
	}
	if i := slices.IndexFunc(s.Advertised, isInterBroker); i >= 0 {
		// Without a host, Kafka advertises the machine's name. That of a container is not the one in the list.
		if l := &s.Advertised[i]; s.advertisedWithoutHost(*l) && !slices.Contains(c.Nodes, l.node()) {
			c.Port = l.Port
			if c.Address == "" {
				return
			}
			l.Host, _, _ = net.SplitHostPort(c.Address)
		}
		c.Address = s.Advertised[i].node()
		return
	}
	if bound.Port == 0 {
		b.fail("listeners", "the other nodes cannot know a port that is picked at the start; give "+bound.Name+
			" the port that this node has in "+clusterKey)
		return
	}
	if c.Address == "" && c.Port != 0 && slices.Contains(c.Nodes, bound.node()) {
		c.Address = bound.node()
	}
	// The port of such a listener is known only once it is bound, and then all are registered as they are bound.
	picksPort := func(l Listener) bool { return l.Port == 0 }
	if c.Address != "" && !slices.ContainsFunc(s.Listeners, picksPort) {
		s.advertiseAt(c.Address)
	}
}

func (s *Server) advertisedWithoutHost(l Listener) bool {
	return slices.ContainsFunc(s.list("advertised.listeners"), func(text string) bool {
		given, err := parseListener(text)
		return err == nil && given.Name == l.Name && given.Host == ""
	})
}

// advertiseAt advertises the inter-broker listener at address, and the others on its host unless they have their own.
func (s *Server) advertiseAt(address string) {
	self, _ := parseListener(s.InterBrokerListener + "://" + address)
	var texts []string
	for _, l := range s.Listeners {
		if l.Name == self.Name {
			l = self
		} else if isWildcard(l.Host) {
			l.Host = self.Host
		}
		s.Advertised, texts = append(s.Advertised, l), append(texts, l.String())
	}
	s.values["advertised.listeners"], _, _ = brokerCatalog().byName["advertised.listeners"].parse(strings.Join(texts, ","))
}

// node returns the listener's address in the form of Cluster.Nodes.
func (l Listener) node() string {
	address := net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port)))
	canonical, _ := parseNode(address)
	return cmp.Or(canonical, address)
}
