package config

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	clusterKey         = "gregor.cluster"
	addressKey         = "gregor.cluster.address"
	electionTimeoutKey = "gregor.cluster.election.timeout.ms"
	sessionTimeoutKey  = "gregor.cluster.session.timeout.ms"

	maxClusterNodes = 100
	maxHostLength   = 253 // of a name in the DNS
	defaultPort     = "9092"
)

// Cluster configures a node of a cluster that keeps its metadata in the built-in quorum.
type Cluster struct {
	// Nodes are the entries of gregor.cluster as host:port: in lower case, sorted and distinct, so that the lists of
	// two nodes can be compared. It is empty for a single broker, and for one on ZooKeeper.
	Nodes []string
	// Address is where the other nodes reach this one, in the same form. It is empty if the settings do not say, and
	// the node has to look for itself in Nodes.
	Address string
	// Port is the port of the inter-broker listener, or 0 if the node takes that of its entry.
	Port int32
	// ElectionTimeout is how long a node waits for a silent leader of the quorum before it stands for election.
	ElectionTimeout time.Duration
	// SessionTimeout is how long a silent node stays registered as a broker.
	SessionTimeout time.Duration
}

// InCluster reports whether the broker shares its metadata with others, in the built-in quorum or in ZooKeeper.
func (s *Server) InCluster() bool { return s.InQuorum() || s.text("zookeeper.connect") != "" }

// InQuorum reports whether the metadata is in the built-in quorum.
func (s *Server) InQuorum() bool { return len(s.Cluster.Nodes) > 0 }

func clusterKeys() []key {
	return []key{
		{name: clusterKey, typ: String, null: true, hidden: true, rule: nodeList{},
			access: By(Contributes),
			doc: "Nodes of a cluster with the built-in quorum, by the addresses of their inter-broker listeners. " +
				"The port is 9092 unless given. With it, default.replication.factor defaults to 3, " +
				"min.insync.replicas to 2, and the listener to the port of this node's entry."},
		{name: addressKey, typ: String, null: true, hidden: true, rule: oneNode{},
			access: By(Contributes),
			doc: "Address at which the other nodes reach this one, if advertised.listeners is not set. " +
				"Defaults to the entry of gregor.cluster that is on this machine."},
		{name: electionTimeoutKey, typ: Int, def: "500", hidden: true, rule: between{50, 60_000}, access: Unrelated(),
			doc: "Milliseconds without a heartbeat from the leader of the quorum after which a node starts an election."},
		{name: sessionTimeoutKey, typ: Int, def: "2000", hidden: true, rule: between{100, 600_000}, access: Unrelated(),
			doc: "Milliseconds without a heartbeat after which the quorum considers a node dead."},
	}
}

// nodeList is the rule for gregor.cluster.
type nodeList struct{}

func (nodeList) problem(v any) (string, string) {
	if _, err := parseNodes(format(v)); err != nil {
		return "", err.Error()
	}
	return "", ""
}

func (nodeList) allowed() string {
	return fmt.Sprintf("HOST:PORT,HOST:PORT,HOST:PORT, with at most %d entries", maxClusterNodes)
}

// parseNodes reads a list whose entries are separated by commas or spaces.
func parseNodes(text string) ([]string, error) {
	var nodes []string
	for _, entry := range strings.Fields(strings.ReplaceAll(text, ",", " ")) {
		node, err := parseNode(entry)
		if err != nil {
			return nil, fmt.Errorf("entry %q %w", entry, err)
		}
		nodes = append(nodes, node)
	}
	slices.Sort(nodes)
	if nodes = slices.Compact(nodes); len(nodes) > maxClusterNodes {
		return nil, fmt.Errorf("it has %d entries", len(nodes))
	}
	return nodes, nil
}

// parseNode returns the canonical form of [NAME://]HOST[:PORT].
func parseNode(entry string) (string, error) {
	address := strings.ToLower(entry)
	if _, rest, named := strings.Cut(address, "://"); named {
		address = rest
	}
	if strings.Contains(address, "@") {
		return "", errors.New("has a node id; leave it out, and set node.id on that node")
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		host, port = strings.TrimSuffix(strings.TrimPrefix(address, "["), "]"), defaultPort
	}
	ip, err := netip.ParseAddr(host)
	if err == nil {
		host = ip.Unmap().String()
	}
	switch {
	case isWildcard(host):
		return "", errors.New("names no host that the other nodes could connect to")
	case strings.Trim(host, "0123456789") == "":
		return "", fmt.Errorf("names no host; on one machine, write 127.0.0.1:%s", host)
	case !ip.IsValid() && !isHostName(host) || !isHostName(ip.Zone()):
		return "", errors.New("is not a host name or an address, with or without a port")
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil || n == 0 {
		return "", errors.New("does not have a port from 1 to 65535")
	}
	return net.JoinHostPort(host, strconv.FormatUint(n, 10)), nil
}

// isHostName allows underscores, because the names of containers have them.
func isHostName(host string) bool {
	return len(host) <= maxHostLength && strings.Trim(host, "abcdefghijklmnopqrstuvwxyz0123456789.-_") == ""
}

// clusterNodes reads the list before the other keys, since it changes their defaults.
func (b *builder) clusterNodes() {
	text := b.static.Values[clusterKey]
	nodes, err := parseNodes(text) // readStatic has reported an error
	if err == nil && len(nodes) == 0 && strings.TrimSpace(text) != "" {
		b.fail(clusterKey, "names no node; allowed: "+nodeList{}.allowed())
	}
	b.server.Cluster.Nodes = nodes
	b.server.Cluster.Address, _ = parseNode(strings.TrimSpace(b.static.Values[addressKey]))
}

func (b *builder) clusterTimeouts() {
	c := &b.server.Cluster
	c.ElectionTimeout, c.SessionTimeout = b.server.duration(electionTimeoutKey), b.server.duration(sessionTimeoutKey)
	if b.server.InQuorum() && c.SessionTimeout < 2*c.ElectionTimeout {
		b.warn(sessionTimeoutKey, fmt.Sprintf("is less than twice %s=%d, so a short delay can end the session of a "+
			"healthy node; raise it", electionTimeoutKey, c.ElectionTimeout.Milliseconds()))
	}
}

// unreplicatedInternalTopics warns of the lines in Kafka's sample file that protect offsets and transactions less than
// the topics that they belong to.
func (b *builder) unreplicatedInternalTopics() {
	s := b.server
	for _, k := range []struct{ name, ofTopics string }{
		{"offsets.topic.replication.factor", "default.replication.factor"},
		{"transaction.state.log.replication.factor", "default.replication.factor"},
		{"transaction.state.log.min.isr", "min.insync.replicas"},
		{"share.coordinator.state.topic.replication.factor", "default.replication.factor"},
		{"share.coordinator.state.topic.min.isr", "min.insync.replicas"},
	} {
		if s.InQuorum() && s.integer(k.name) == 1 && s.integer(k.ofTopics) > 1 {
			b.warn(k.name, "lets the loss of one disk lose what a new internal topic stores; remove the key")
		}
	}
}

// defaultOf returns the default of a broker key. A cluster with the built-in quorum has some of its own.
func (s *Server) defaultOf(k *key) string {
	if !s.InQuorum() {
		return k.def
	}
	switch k.name {
	case "default.replication.factor":
		return "3"
	case "min.insync.replicas":
		return "2"
	case "listeners":
		return s.Cluster.defaultListener()
	}
	return k.def
}

// CheckCluster returns a *ValueError if the settings name two places for the metadata. A broker needs one, but the
// commands that move metadata need both.
func (s *Server) CheckCluster() error {
	if !s.InQuorum() || s.ZooKeeper.Connect == "" {
		return nil
	}
	return s.Lookup("", "", "zookeeper.connect").Errorf("cannot be used together with %s (--cluster): remove one of "+
		"them; to move a cluster from ZooKeeper to the built-in quorum, stop it and run gregor data meta import",
		clusterKey)
}
