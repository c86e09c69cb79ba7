package roster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/quorum/route"
	"gregor/broker/internal/quorum/rpc"
)

func (r *Roster) serveJoin(ctx context.Context, request joinRequest) (response joinResponse, err error) {
	switch a, c := request.Application, request.CheckIn; {
	case a != nil && a.Address != "" && a.Directory != "":
		response.Member, err = r.admit(ctx, *a)
	case c != nil && c.Address != "":
		response.Standing, err = r.checkIn(ctx, *c)
	default:
		err = rejectf("the request to join names no node")
	}
	return response, err
}

// admit makes the applicant a nonvoter, in place of the member that has its node id.
func (r *Roster) admit(ctx context.Context, a Application) (self rpc.Member, err error) {
	if err := r.checkReachable(ctx, a.Address, a.Listener, a.Process); err != nil {
		return self, err
	}
	err = r.change(ctx, func(v view) error {
		if m, ok := find(v.members, func(m member) bool { return m.Directory == a.Directory }); ok {
			self = m.Member // the first response was lost
			return nil
		}
		replicas, err := countReplicas(ctx, r.node)
		if err != nil {
			return err
		}
		self = rpc.Member{Node: chooseID(a, v, replicas), Directory: a.Directory}
		if v.isRemoved(self.Node) && a.Used {
			return removedError(self.Node)
		}
		if !a.Used {
			if err := checkAddressFree(v, a.Address, self.Node); err != nil {
				return err
			}
		}
		old, replaces := v.member(self.Node)
		if replaces {
			if err := r.checkGone(ctx, old, a.Address, a.Process); err != nil {
				return err
			}
		}
		if err := r.vacate(ctx, v, a.Address, self.Node); err != nil {
			return err
		}
		ops := append(v.claim(self.Node, a.Address), r.recordListeners(ctx, v, a.Address)...)
		if err := writeRecords(ctx, r.node, ops); err != nil {
			return err
		}
		if replaces {
			if err := r.node.RemoveServer(ctx, old.Member); err != nil {
				return err
			}
			r.logger.Warn("a node with a new directory replaces the member that had its id; if that is a surprise, "+
				"check that its disk is mounted", "node", self.Node, "address", a.Address, "old address", old.Address)
		}
		if err := r.node.AddNonvoter(ctx, self, a.Address); err != nil {
			return err
		}
		r.logger.Info("node has joined the quorum", "node", self.Node, "address", a.Address)
		return nil
	})
	return self, err
}

// chooseID returns the applicant's own id, or else the one that its address had, or else one that nobody has had.
func chooseID(a Application, v view, replicas map[int32]int) int32 {
	if a.Node >= 0 {
		return a.Node
	}
	if m, ok := find(v.members, func(m member) bool { return m.Address == a.Address && !m.removed }); ok {
		return m.Node
	}
	for _, id := range slices.Sorted(maps.Keys(v.addresses)) {
		if _, isMember := v.member(id); v.addresses[id] == a.Address && !isMember {
			return id
		}
	}
	for id := max(a.Position, 1); ; id = max(id+1, 1) {
		_, isMember := v.member(id)
		_, recorded := v.addresses[id]
		if !isMember && !recorded && !v.isRemoved(id) && replicas[id] == 0 && !slices.Contains(a.Reserved, id) {
			return id
		}
	}
}

func (r *Roster) checkIn(ctx context.Context, c CheckIn) (standing Standing, err error) {
	err = r.change(ctx, func(v view) error {
		m, ok := v.member(c.Member.Node)
		switch {
		case v.isRemoved(c.Member.Node):
			return removedError(c.Member.Node)
		case !ok || m.Member != c.Member:
			standing = Replaced
			return nil
		}
		if m.Address != c.Address {
			if err := r.checkMove(ctx, m, c); err != nil {
				return err
			}
		}
		if c.Stopped && c.LastIndex < v.match[m.Member] {
			standing = Behind
			return nil
		}
		standing = Current
		if m.Address == c.Address {
			return nil
		}
		if err := r.vacate(ctx, v, c.Address, m.Node); err != nil {
			return err
		}
		if err := writeRecords(ctx, r.node, r.recordListeners(ctx, v, c.Address)); err != nil {
			return err
		}
		r.logger.Info("node has a new address", "node", m.Node, "address", c.Address, "old address", m.Address)
		return r.node.AddNonvoter(ctx, m.Member, c.Address) // a voter keeps its vote
	})
	return standing, err
}

func (r *Roster) checkMove(ctx context.Context, m member, c CheckIn) error {
	if err := r.checkReachable(ctx, c.Address, c.Listener, c.Process); err != nil {
		return err
	}
	return r.checkGone(ctx, m, c.Address, c.Process)
}

// checkReachable makes sure that the leader can replicate to a node, and that the request is not from an earlier run.
func (r *Roster) checkReachable(ctx context.Context, address, listener, process string) error {
	r.listeners.Declare(address, listener)
	found, err := r.identify(ctx, address)
	if err != nil && listener != "" && listener != r.listeners.Own() {
		return fmt.Errorf("the leader cannot reach %s; give every node the listener %s, with its trust store and the "+
			"nodes' login, before it becomes the inter-broker listener, and check the firewall: %v", address, listener, err)
	}
	if err != nil {
		return fmt.Errorf("the leader cannot reach %s; check that address and the firewall: %v", address, err)
	}
	if found.Process != process {
		return fmt.Errorf("another node answers the leader at %s; give each node its own advertised address", address)
	}
	return nil
}

// checkGone returns nil if the process at address may take the place of old, because old no longer runs.
func (r *Roster) checkGone(ctx context.Context, old member, address, process string) error {
	if old.Address == address && !old.leader || process == r.process {
		return nil
	}
	found, err := r.identify(ctx, old.Address)
	switch {
	case old.leader, err == nil && found.Member == old.Member && found.Process != process:
		return rejectf("node id %d is in use by the running node at %s: stop that node first if this one is to take "+
			"its place; to add a node, give it an empty data directory and another node.id", old.Node, old.Address)
	case r.detours.AddressOf(old.Server) == address: // its signs of life come from the new address
	case err != nil && !errors.Is(err, rpc.ErrRefused) && (old.healthy || old.absence < healthLimit):
		return fmt.Errorf("node %d at %s may still be running: %v", old.Node, old.Address, err)
	}
	return nil
}

// vacate takes an address from the member that had it before node id, which answers there now, as after a swap of
// disks. That member keeps its vote, and reports its own new address.
func (r *Roster) vacate(ctx context.Context, v view, address string, id int32) error {
	m, taken := find(v.members, func(m member) bool { return m.Address == address && m.Node != id })
	if !taken {
		return nil
	}
	r.logger.Warn("a node runs at the address of another; if that is a surprise, check which disk is mounted there",
		"node", id, "address", address, "other node", m.Node)
	return r.node.AddNonvoter(ctx, m.Member, route.Unknown(m.Node))
}

// checkAddressFree is for a node without data, whose node.id is probably wrong if the address belongs to a member.
func checkAddressFree(v view, address string, id int32) error {
	m, taken := find(v.members, func(m member) bool { return m.Address == address && m.Node != id })
	switch {
	case !taken:
		return nil
	case m.removed:
		return fmt.Errorf("node %d at %s is still being removed", m.Node, address)
	}
	return rejectf("%s is the address of node %d, and this is node %d: to replace node %[2]d, start with an empty data "+
		"directory and node.id=%[2]d; otherwise use another address, or run gregor cluster remove %[2]d first",
		address, m.Node, id)
}

func removedError(id int32) error {
	return rejectf("node %d was removed from the cluster: to add this machine again, start it with an empty data "+
		"directory", id)
}
