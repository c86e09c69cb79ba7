package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/network"
	"gregor/internal/limits/backoff"
	"gregor/internal/protocol/voters"
)

const (
	retryInterval = 200 * time.Millisecond
	// memberTimeout bounds the questions of a member, which can do without answers while the others need its vote.
	memberTimeout = time.Second
)

// Service answers the other voters, and asks them.
type Service struct {
	network network.Network
	voters  voters.Set
	own     atomic.Pointer[answer]

	listener net.Listener
	stop     context.CancelFunc
	running  sync.WaitGroup
}

// Start opens the controller listener of a node with this inter-broker address.
func Start(ctx context.Context, n network.Network, set voters.Set, address string) (*Service, error) {
	listener, err := n.Listen(ctx, "tcp", set.Listen)
	if err != nil {
		return nil, fmt.Errorf("cannot open the controller listener: %w; correct its address in listeners", err)
	}
	life, stop := context.WithCancel(context.WithoutCancel(ctx))
	s := &Service{network: n, voters: set, listener: listener, stop: stop}
	s.publish(map[int32]string{set.Self: address})
	for range maxConnections {
		s.running.Go(func() { s.serve(life) })
	}
	return s, nil
}

// Close closes the listener and its connections.
func (s *Service) Close() {
	s.stop()
	_ = s.listener.Close() // nothing is left to write
	s.running.Wait()
}

func (s *Service) publish(addresses map[int32]string) {
	s.own.Store(&answer{Node: s.voters.Self, Voters: s.voters.IDs(), Addresses: addresses})
}

// Find waits until it has an address for each voter. Members are the addresses in the quorum's log, or nil.
func (s *Service) Find(ctx context.Context, members map[int32]string, waiting func(reason string)) ([]string, error) {
	limit := exchangeTimeout
	if members != nil {
		limit = memberTimeout
	}
	for {
		addresses, err := s.askAll(ctx, limit)
		if members != nil {
			// A voter that is not a member keeps its controller address, where no node of a quorum ever answers.
			for id, controller := range s.voters.Controllers {
				addresses[id] = cmp.Or(addresses[id], members[id], controller)
			}
		}
		reason := strings.ReplaceAll(fmt.Sprint(err), "\n", "; ")
		switch {
		case members == nil && errors.Is(err, errKafka):
			return nil, fmt.Errorf("controller.quorum.voters: gregor cannot join a KRaft cluster (%s); start gregor with "+
				"empty data on all voters of a new cluster, then copy the topics with gregor mirror create", reason)
		case len(addresses) == len(s.voters.Controllers):
			s.publish(addresses)
			return slices.Sorted(maps.Values(addresses)), nil
		}
		waiting("a new cluster needs gregor on all of controller.quorum.voters: " + reason)
		if err := backoff.Sleep(ctx, retryInterval); err != nil {
			return nil, fmt.Errorf("%w: %s", err, reason)
		}
	}
}

// askAll returns the addresses that the voters know, and the errors of those that did not tell. A node's word on its
// own address counts most.
func (s *Service) askAll(ctx context.Context, limit time.Duration) (map[int32]string, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	ids := s.voters.IDs()
	answers, errs := make([]answer, len(ids)), make([]error, len(ids))
	var questions sync.WaitGroup
	for i, id := range ids {
		questions.Go(func() { answers[i], errs[i] = s.ask(ctx, id) })
	}
	questions.Wait()
	addresses := map[int32]string{}
	for i, id := range ids {
		address := answers[i].Addresses[id]
		for _, other := range answers {
			address = cmp.Or(address, other.Addresses[id])
		}
		if address != "" {
			addresses[id] = address
		}
	}
	return addresses, errors.Join(errs...)
}

func (s *Service) ask(ctx context.Context, id int32) (answer, error) {
	if id == s.voters.Self {
		return *s.own.Load(), nil
	}
	a, err := s.exchange(ctx, s.voters.Controllers[id])
	if err == nil && (a.Node != id || !slices.Contains(a.Voters, s.voters.Self)) {
		err = fmt.Errorf("it is node %d of the voters %v, so correct node.id or the list", a.Node, a.Voters)
	}
	if err != nil {
		return answer{}, fmt.Errorf("%d@%s: %w", id, s.voters.Controllers[id], err)
	}
	return a, nil
}
