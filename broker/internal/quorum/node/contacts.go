package node

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"gregor/broker/internal/quorum/rpc"
)

// Raft keeps a leader that reaches a majority, but a node needs contact with the leader itself to have a session. A
// leader with broken links could so shut sound nodes out. It therefore hands over to a voter that has contact with more
// nodes. That number grows with each handover, so the leadership does not move back and forth.

// ping is the body of rpc.Ping.
type ping struct {
	// CallBack makes the receiver ping the sender before it responds, because a firewall may block one direction.
	CallBack bool
}

// findBetterLeaders handles the lists of members with which this leader has had no contact for a session timeout.
func (n *Node) findBetterLeaders(leadership context.Context, missed <-chan []rpc.Member) {
	for {
		select {
		case <-leadership.Done():
			return
		case members := <-missed:
			successor, found := n.betterLeader(leadership, members)
			if !found {
				continue
			}
			n.logger.Warn("handing over the quorum's leadership to a voter that has contact with more nodes; "+
				"check the network of this node", "successor", successor.Node)
			// After a failure, the next list brings another attempt.
			_ = n.TransferLeadershipTo(leadership, func(s rpc.Server) bool { return s == successor })
		}
	}
}

func (n *Node) betterLeader(ctx context.Context, missed []rpc.Member) (best rpc.Server, found bool) {
	servers := n.Servers()
	counts := make([]int, len(servers))
	var asking sync.WaitGroup
	for i, s := range servers {
		if s.Voter && s.Member != n.Self() {
			asking.Go(func() { counts[i] = n.askForContacts(ctx, s, missed) })
		}
	}
	asking.Wait()
	most := slices.Max(counts)
	// This node counts last, so that a fault which has just ended moves nothing.
	return servers[slices.Index(counts, most)], most > 0 && most > len(n.contacts(ctx, servers))
}

// askForContacts returns the result of serveContacts on a voter, or 0.
func (n *Node) askForContacts(ctx context.Context, voter rpc.Server, missed []rpc.Member) (count int) {
	ctx, cancel := context.WithTimeout(ctx, 3*n.config.ElectionTimeout)
	defer cancel()
	body, err := n.call(ctx, voter, rpc.Contacts, missed)
	if err != nil || json.Unmarshal(body, &count) != nil {
		return 0
	}
	return count
}

// serveContacts responds with the number of servers that this node has contact with. That is 0 if it could not lead, or
// reaches none of those that the leader misses, as when they are down.
func (n *Node) serveContacts(ctx context.Context, m rpc.Message) ([]byte, error) {
	var missed []rpc.Member
	if err := json.Unmarshal(m.Body, &missed); err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrRejected, err)
	}
	wanted := slices.DeleteFunc(n.Servers(), func(s rpc.Server) bool { return !slices.Contains(missed, s.Member) })
	if n.logProblem() != nil || n.config.Disks.Report().Impaired() || len(n.contacts(ctx, wanted)) == 0 {
		return json.Marshal(0)
	}
	reached := n.contacts(ctx, n.Servers())
	voters := slices.DeleteFunc(slices.Clone(reached), func(s rpc.Server) bool { return !s.Voter })
	if len(voters) <= len(n.Voters())/2 {
		return json.Marshal(0)
	}
	return json.Marshal(len(reached))
}

// contacts returns those of the servers that this node can call, and that can call it.
func (n *Node) contacts(ctx context.Context, servers []rpc.Server) (reached []rpc.Server) {
	ctx, cancel := context.WithTimeout(ctx, n.config.ElectionTimeout)
	defer cancel()
	errs := make([]error, len(servers))
	var calling sync.WaitGroup
	for i, s := range servers {
		if s.Member != n.Self() {
			calling.Go(func() { _, errs[i] = n.call(ctx, s, rpc.Ping, ping{CallBack: true}) })
		}
	}
	calling.Wait()
	for i, s := range servers {
		if errs[i] == nil {
			reached = append(reached, s)
		}
	}
	return reached
}

func (n *Node) servePing(ctx context.Context, m rpc.Message) ([]byte, error) {
	var p ping
	if err := json.Unmarshal(m.Body, &p); err != nil || !p.CallBack {
		return nil, err
	}
	sender, known := n.Status().find(m.From)
	if !known {
		return nil, rpc.ErrNotReady
	}
	return n.call(ctx, sender.Server, rpc.Ping, ping{})
}

func (n *Node) call(ctx context.Context, to rpc.Server, kind rpc.Kind, request any) ([]byte, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	m := rpc.Message{Kind: kind, Quorum: n.Quorum(), From: n.Self(), To: to.Member, Body: body}
	return n.config.Network.Call(ctx, to.Address, m)
}
