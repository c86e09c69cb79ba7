package formation

import (
	"context"
	"errors"
	"slices"
	"time"

	"gregor/broker/internal/quorum/node"
	"gregor/broker/internal/quorum/route"
	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/limits/backoff"
	"gregor/internal/meta"
)

// The copy of a whole cluster has the identity of its original, and metadata that leads there. Its nodes call only
// listed addresses, and start no broker, until their leader has removed the others from the metadata.

const separationInterval = 20 * time.Millisecond

var errNotSeparated = errors.New("the metadata still has the addresses from before the copy")

// listsOnlyNewAddresses reports whether the node's list has none of the addresses in its log.
func (h *hello) listsOnlyNewAddresses() bool {
	return h.moved() && !slices.ContainsFunc(h.Servers, func(s rpc.Server) bool { return slices.Contains(h.List, s.Address) })
}

// originalAnswers reports whether a listed member also runs at an address that is not listed. That reveals a copy
// whose files look like the original, such as the clone of a volume.
func (s situation) originalAnswers() bool {
	members := filter(s.answers, func(a answer) bool { return a.Quorum == s.self.Quorum })
	listed := map[rpc.Member]string{s.self.Member: s.self.Process}
	for _, a := range members {
		if slices.Contains(s.self.List, a.asked) {
			listed[a.Member] = a.Process
		}
	}
	return slices.ContainsFunc(members, func(a answer) bool {
		process, found := listed[a.Member]
		return found && process != a.Process && !slices.Contains(s.self.List, a.asked)
	})
}

// separate opens the fence once this node's metadata no longer leads to the original.
func (s *starter) separate(ctx context.Context, n *node.Node) error {
	if !s.fence.Closed() {
		return nil
	}
	for s.trySeparation(ctx, n) != nil {
		if err := errors.Join(backoff.Sleep(ctx, separationInterval), n.Err()); err != nil {
			return err
		}
	}
	var left []string
	current := n.Servers()
	for _, old := range s.former {
		if !slices.ContainsFunc(current, func(server rpc.Server) bool { return server.Address == old.Address }) {
			left = append(left, old.Address)
		}
	}
	s.fence.Open(left)
	return nil
}

func (s *starter) trySeparation(ctx context.Context, n *node.Node) error {
	if stale := s.staleServers(); len(stale) > 0 {
		if err := s.forgetAddresses(ctx, n, stale); err != nil {
			return err
		}
	}
	if err := n.Sync(ctx); err != nil {
		return err
	}
	if len(s.staleServers()) > 0 { // the configuration was not committed, and a new leader has replaced it
		return errNotSeparated
	}
	return nil
}

// staleServers returns the members that are still recorded at the addresses of the original.
func (s *starter) staleServers() []rpc.Server {
	self := s.greeter.current()
	if !self.moved() { // a leader records no new address before it has removed all old ones
		return nil
	}
	return slices.DeleteFunc(self.Servers, func(server rpc.Server) bool {
		return route.IsUnknown(server.Address) || slices.Contains(s.Nodes, server.Address)
	})
}

// forgetAddresses can be repeated, also by the next leader or after a crash.
func (s *starter) forgetAddresses(ctx context.Context, n *node.Node, stale []rpc.Server) error {
	if !n.IsLeader() {
		return errNotSeparated
	}
	if s.Separating != nil {
		if err := s.Separating(ctx, n); err != nil {
			return err
		}
	}
	for _, server := range stale {
		if err := s.forgetAdvertised(ctx, n, server.Node); err != nil {
			return err
		}
		// The session may have a broker's registration with the old address. This node's own is new.
		if server.Member != n.Self() {
			if err := n.EndSession(ctx, server.Node); err != nil {
				return err
			}
		}
		if err := n.AddNonvoter(ctx, server.Member, route.Unknown(server.Node)); err != nil { // a voter keeps its vote
			return err
		}
	}
	s.Logger.Info("all voters have new addresses; the cluster no longer uses the old ones")
	return nil
}

// forgetAdvertised removes a node's dynamic advertised.listeners, which would send brokers and clients to the original.
func (s *starter) forgetAdvertised(ctx context.Context, tree meta.Tree, id int32) error {
	const key = "advertised.listeners"
	path := meta.BrokerConfigPath(id)
	data, version, err := tree.Get(ctx, path)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	keys, _ := meta.DecodeConfig(data) // a missing or malformed node advertises nothing
	value, found := keys[key]
	if !found {
		return nil
	}
	s.Logger.Warn("removing a dynamic setting from before the cluster had new addresses; set it again if it still applies",
		"node", id, "key", key, "value", value)
	delete(keys, key)
	return tree.Multi(ctx, meta.SetOp(path, meta.EncodeConfig(keys), version))
}
