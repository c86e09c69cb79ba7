package listeners

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/peers"
	"gregor/internal/protocol"
	"gregor/wire"
)

// BrokerRecognizer tells the server which connections are from the nodes of the cluster, so that the limits of
// addresses apply to everyone else.
type BrokerRecognizer struct {
	Router    *api.Router
	Listeners *Set
}

// ExpectsBroker reports whether a connection is from a node's address to the inter-broker listener.
func (r *BrokerRecognizer) ExpectsBroker(listener string, from netip.Addr) bool {
	return listener == r.Listeners.initial.InterBrokerListener && r.Listeners.isNodeAddress(from)
}

// MayBeFromBroker reports whether a request is a broker's, or one that a broker sends before it can be recognized.
func (r *BrokerRecognizer) MayBeFromBroker(req *wire.Request) bool {
	switch kmsg.Key(req.Key) {
	case kmsg.SASLHandshake, kmsg.SASLAuthenticate, peers.QuorumKey: // the quorum checks its senders itself
		return true
	case kmsg.ApiVersions: // on ZooKeeper it may be from Apache Kafka, which names itself as its clients do
		return req.Conn.SoftwareName == protocol.SoftwareName || !r.Listeners.initial.InQuorum()
	}
	return r.Router.Identify(req).FromBroker
}

// ConfirmsBroker reports whether a sender with CLUSTER_ACTION had to authenticate for it, or has a node's address.
func (r *BrokerRecognizer) ConfirmsBroker(listener string, from netip.Addr) bool {
	conf := r.Listeners.settings()
	return conf.Authorization.Enabled && conf.Authenticates(listener) || r.Listeners.isNodeAddress(from)
}

// isNodeAddress reports whether a node that is registered, listed in gregor.cluster or being dialed has an address.
func (s *Set) isNodeAddress(ip netip.Addr) bool {
	hosts := s.peerHosts()
	for _, address := range slices.Concat(s.initial.Cluster.Nodes, s.dialed.recent()) {
		if host, _, err := net.SplitHostPort(address); err == nil {
			hosts = append(hosts, host)
		}
	}
	return slices.ContainsFunc(hosts, func(host string) bool { return s.hosts.HasAddress(host, ip) })
}

// dialedLifetime is well above the longest pause between two attempts to reach an absent member of the quorum.
const dialedLifetime = 5 * time.Minute

// dialedAddresses remembers where this broker has looked for other nodes. A member that joined the quorum later is not
// in gregor.cluster, and has to connect before it can register.
type dialedAddresses struct {
	mu sync.Mutex // a leaf
	at map[string]time.Time
}

func (d *dialedAddresses) add(address string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.at == nil {
		d.at = map[string]time.Time{}
	}
	d.at[address] = time.Now()
}

func (d *dialedAddresses) recent() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.at, func(_ string, at time.Time) bool { return time.Since(at) > dialedLifetime })
	return slices.Collect(maps.Keys(d.at))
}
