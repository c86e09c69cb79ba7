package brokerview

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strconv"

	"gregor/broker/internal/core/relay"
	"gregor/internal/meta"
	"gregor/internal/problem"
)

// State says whether a broker takes part in the cluster.
type State string

// The states of a broker.
const (
	Running      State = "running"
	Silent       State = "silent"       // registered, but it did not answer
	Unregistered State = "unregistered" // known only from its replicas, or as a member of the quorum
)

// Broker is one member of the cluster.
type Broker struct {
	ID    int32 `json:"id"`
	State State `json:"state"`
	// Reason says why a broker is silent.
	Reason     string `json:"reason,omitempty"`
	Controller bool   `json:"controller"`
	QuorumRole Role   `json:"quorum_role,omitempty"`
	// QuorumAddress is where the other nodes reach it. The quorum remembers that while it is down.
	QuorumAddress string     `json:"quorum_address,omitempty"`
	Rack          string     `json:"rack,omitempty"`
	Endpoints     []Endpoint `json:"endpoints"`
	// Replicas counts the partitions that are assigned to the broker, and Leaders those that it leads.
	Replicas int `json:"replicas"`
	Leaders  int `json:"leaders"`
	// Process is nil unless the broker has answered.
	*Process

	status status
	// irreplaceable is set if the registered brokers are too few to take its replicas.
	irreplaceable bool
}

// Irreplaceable reports whether the registered brokers are too few to take all replicas of this one.
func (b Broker) Irreplaceable() bool { return b.irreplaceable }

// Endpoint is the advertised address of a listener.
type Endpoint struct {
	Listener string `json:"listener"`
	Protocol string `json:"protocol"`
	Address  string `json:"address"`
}

func endpointsOf(registered []meta.Endpoint) []Endpoint {
	all := make([]Endpoint, len(registered))
	for i, e := range registered {
		all[i] = Endpoint{e.Listener, e.Protocol, net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))}
	}
	return all
}

// Listing is the brokers of a cluster.
type Listing struct {
	Brokers []Broker // by id
	// QuorumLost is set if this broker can reach no leader of the built-in quorum. Registrations are then out of date.
	QuorumLost *problem.Problem
	Silent     []relay.Unreachable
}

// List returns all brokers. It needs DESCRIBE on the cluster.
func List(ctx context.Context, c relay.Caller) (l Listing, err error) {
	p, err := ownPlacement(ctx, c)
	if err != nil {
		return Listing{}, err
	}
	if p.quorumLost() {
		l.QuorumLost = new(p.Cluster.Quorum.NoLeader())
	}
	l.Brokers, l.Silent, err = list(ctx, c, p)
	return l, err
}

func list(ctx context.Context, c relay.Caller, p placement) ([]Broker, []relay.Unreachable, error) {
	live := c.Cluster()
	ids := live.IDs()
	if !live.IsLive(live.Self) { // it has lost its session, and can still say so
		ids = append(ids, live.Self)
	}
	replies, silent, err := relay.AskEach(ctx, c, ids, askStatus, func(int32) struct{} { return struct{}{} })
	if err != nil {
		return nil, nil, err
	}

	byID := make(map[int32]*Broker)
	broker := func(id int32) *Broker {
		if byID[id] == nil {
			byID[id] = &Broker{ID: id, State: Unregistered, Endpoints: []Endpoint{}}
		}
		return byID[id]
	}
	for _, id := range p.Cluster.IDs() {
		b, n := broker(id), p.Cluster.Node(id)
		b.Replicas, b.Leaders, b.irreplaceable = n.Replicas, n.Leaders, p.Cluster.Irreplaceable(id)
	}
	for id, m := range p.Members {
		broker(id).QuorumRole, broker(id).QuorumAddress = m.role, m.address
	}
	for _, registered := range live.Brokers {
		b := broker(registered.ID)
		b.State, b.Controller = Running, registered.ID == live.Controller && !p.quorumLost()
		b.Rack, b.Endpoints = registered.Node.Rack, endpointsOf(registered.Node.Endpoints)
	}
	for _, r := range replies {
		b := broker(r.Broker)
		b.status, b.Process, b.Endpoints = r.Value, &r.Value.Process, r.Value.Endpoints
	}
	for _, s := range silent {
		broker(s.Broker).State, broker(s.Broker).Reason = Silent, s.Reason
	}

	brokers := make([]Broker, 0, len(byID))
	for _, b := range byID {
		brokers = append(brokers, *b)
	}
	slices.SortFunc(brokers, func(a, b Broker) int { return cmp.Compare(a.ID, b.ID) })
	return brokers, silent, nil
}
