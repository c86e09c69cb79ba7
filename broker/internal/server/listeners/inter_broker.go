package listeners

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/peers"
	"gregor/internal/config"
	"gregor/internal/limits/backoff"
	"gregor/internal/meta"
)

// The keys that choose the listeners on which a broker reaches the others.
const (
	interBrokerListenerKey  = "inter.broker.listener.name"
	interBrokerProtocolKey  = "security.inter.broker.protocol"
	controlPlaneListenerKey = "control.plane.listener.name"
)

const (
	redialInterval        = time.Second
	staleRegistrationWait = 10 * time.Second
)

// CheckPeers reports an error unless this broker and each live broker have the listeners on which they
// will dial each other, with the same security protocols, and this broker has a login if it needs one. It must pass
// before the broker registers: Apache Kafka cannot become the controller while any registration lacks its inter-broker
// listener. It is not repeated after a lost session, so that a misconfigured newcomer cannot keep a running broker out.
func (s *Set) CheckPeers(ctx context.Context) error {
	if err := s.checkNotExpired(); err != nil {
		return err
	}
	if s.peerSecurity != nil && s.peerSecurity.SASL != nil {
		if _, err := s.peerLogin(); err != nil {
			return err
		}
	}
	// The last node to stop has no majority to end its session. After a full stop, its registration with the former
	// listeners therefore lasts until the new leader has ended that session.
	deadline := time.Now().Add(staleRegistrationWait)
	for {
		err := s.checkRegistered(ctx)
		if err == nil || !s.initial.InQuorum() || time.Now().After(deadline) || backoff.Sleep(ctx, redialInterval) != nil {
			return err
		}
	}
}

func (s *Set) checkRegistered(ctx context.Context) error {
	live, err := s.control.Brokers(ctx)
	if err != nil {
		return err
	}
	self := s.cluster.Snapshot().Self
	delete(live, self) // left by an earlier session
	ids := slices.Sorted(maps.Keys(live))
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	err = controller.InParallel(len(ids), func(i int) error {
		return s.checkPeer(ctx, &cluster.Broker{ID: ids[i], Node: live[ids[i]]})
	})
	if err != nil {
		return fmt.Errorf("broker %d cannot join the cluster: %w", self, err)
	}
	return nil
}

func (s *Set) checkPeer(ctx context.Context, other *cluster.Broker) error {
	if err := s.checkDialable(other, s.initial.InterBrokerListener); err != nil {
		return err
	}
	self := cluster.Broker{Node: meta.BrokerNode{Endpoints: s.Registered()}}
	unserved := func(e meta.Endpoint) bool {
		return self.Endpoint(e.Listener) == nil || e.Protocol != s.settings().Protocol(e.Listener).String()
	}
	if !slices.ContainsFunc(other.Node.Endpoints, unserved) {
		return nil // whichever listener it dials, this broker has it
	}
	dialed, err := s.dialedListeners(ctx, other)
	if err != nil { // it may be dead, or allow DescribeConfigs only to others
		s.logger.Warn("another broker has listeners that this one lacks; make sure that none is its "+
			interBrokerListenerKey+", which could not be read", "broker", other.ID, "listeners", other.Node.Endpoints,
			"error", err)
		return nil
	}
	for _, key := range []string{interBrokerListenerKey, controlPlaneListenerKey} {
		e := other.Endpoint(dialed[key])
		if e == nil || !unserved(*e) {
			continue
		}
		if self.Endpoint(e.Listener) != nil {
			return s.checkDialable(other, e.Listener)
		}
		return fmt.Errorf("broker %d reaches other brokers on listener %s, and this broker has only %v; "+
			"add %[2]s://HOST:PORT to listeners (and to advertised.listeners, if set), add %[2]s:%[5]s to "+
			"listener.security.protocol.map, and set %[4]s=%[2]s",
			other.ID, e.Listener, self.Node.Endpoints, key, e.Protocol)
	}
	return nil
}

// checkDialable reports an error unless another broker has the listener, with the protocol that it has here.
func (s *Set) checkDialable(other *cluster.Broker, listener string) error {
	switch e, protocol := other.Endpoint(listener), s.settings().Protocol(listener); {
	case e == nil:
		return fmt.Errorf("this broker's inter-broker listener is %s, and broker %d has only %v; set %s to the "+
			"listener that the cluster uses between brokers, and add that listener to listeners (and to "+
			"advertised.listeners, if set)", listener, other.ID, other.Node.Endpoints, interBrokerListenerKey)
	case e.Protocol != protocol.String():
		return fmt.Errorf("listener %s of broker %d uses %s, and here %s; give it the same protocol in "+
			"listener.security.protocol.map", listener, other.ID, e.Protocol, protocol)
	}
	return nil
}

// dialedListeners asks a broker on which listeners it dials the others, which its registration does not say. The
// result is by configuration key.
func (s *Set) dialedListeners(ctx context.Context, other *cluster.Broker) (map[string]string, error) {
	conn, err := s.dialWhenReady(ctx, other)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker,
		ResourceName: controller.BrokerName(other.ID),
		ConfigNames:  []string{interBrokerListenerKey, interBrokerProtocolKey, controlPlaneListenerKey},
	}}
	resp, err := req.RequestWith(ctx, conn)
	if err != nil {
		return nil, err
	}
	names := map[string]string{}
	for _, r := range resp.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return nil, err
		}
		for _, c := range r.Configs {
			if c.Value != nil {
				names[c.Name] = strings.ToUpper(*c.Value)
			}
		}
	}
	names[interBrokerListenerKey] = cmp.Or(names[interBrokerListenerKey], names[interBrokerProtocolKey])
	if other.Endpoint(names[interBrokerListenerKey]) == nil { // a gregor without these keys uses its first listener
		names[interBrokerListenerKey] = other.Node.Endpoints[0].Listener
	}
	return names, nil
}

// dialWhenReady tries to connect until the context ends, because Apache Kafka registers before it opens its ports.
func (s *Set) dialWhenReady(ctx context.Context, other *cluster.Broker) (*peers.Conn, error) {
	self := controller.BrokerName(s.cluster.Snapshot().Self)
	dialer := s.Dialer(self)
	dialer.Shared = nil // this check runs once, so no retry would use a late connection
	for {
		conn, err := dialer.Dial(ctx, other.Node.Endpoints, s.attempts.Expect(other.ID))
		if err == nil || errors.Is(err, peers.ErrAuthentication) {
			return conn, err
		}
		if backoff.Sleep(ctx, redialInterval) != nil {
			return nil, err
		}
	}
}

// CheckChange rejects settings with which a broker in a cluster would stop registering the listener
// that the others dial.
func (s *Set) CheckChange(next *config.Server) error {
	name := s.initial.InterBrokerListener
	registers := func(c *config.Server) bool {
		named := func(l config.Listener) bool { return l.Name == name }
		return slices.ContainsFunc(c.Advertised, named) ||
			len(c.Advertised) == 0 && slices.ContainsFunc(c.Listeners, named)
	}
	if !s.clustered || registers(next) || !registers(s.settings()) {
		return nil
	}
	return kafkaerr.New(kerr.InvalidRequest, "Listener %s cannot be removed, because brokers use it to "+
		"reach each other; first restart them with another %s.", name, interBrokerListenerKey)
}
