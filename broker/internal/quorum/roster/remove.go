package roster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/broker/internal/quorum/rpc"
)

// removeTimeout is longer than the limit of one call to the leader, because a removal can take several commits and an
// election.
const removeTimeout = 15 * time.Second

// ErrNoMember is a node id that the cluster has never had.
var ErrNoMember = errors.New("not a member of the quorum")

// Remove takes a node out of the quorum for good. It may be repeated. The error matches rpc.ErrRejected if the node
// has replicas, or if the majority depends on it.
func (r *Roster) Remove(ctx context.Context, nodeID int32) error {
	ctx, cancel := context.WithTimeout(ctx, removeTimeout)
	defer cancel()
	_, hadLeader := r.node.Leader() // the removal of a leader causes an election, which is worth waiting for
	for {
		response, err := call[removeResponse](ctx, r.node.CallLeader, rpc.Remove, removeRequest{Node: nodeID})
		if err == nil && response.Unknown {
			return fmt.Errorf("node %d is %w; gregor cluster status lists the members", nodeID, ErrNoMember)
		}
		if !errors.Is(err, context.DeadlineExceeded) || !hadLeader || ctx.Err() != nil {
			return err
		}
	}
}

func (r *Roster) serveRemove(ctx context.Context, request removeRequest) (response removeResponse, err error) {
	id := request.Node
	err = r.change(ctx, func(v view) error {
		_, isMember := v.member(id)
		_, recorded := v.addresses[id] // after a recovery, a lost node has only its record
		if v.isRemoved(id) {
			return nil
		}
		if response.Unknown = !isMember && !recorded; response.Unknown {
			return nil
		}
		replicas, err := countReplicas(ctx, r.node)
		if err != nil {
			return err
		}
		if err := checkRemovable(v, id, replicas[id]); err != nil {
			return err
		}
		return writeRecords(ctx, r.node, v.release(id))
	})
	if err != nil || response.Unknown {
		return response, err
	}
	if err := r.settle(ctx); err != nil {
		return response, err
	}
	for _, s := range r.node.Status().Servers {
		if s.Node == id {
			return response, fmt.Errorf("node %d leaves the quorum once enough other voters are running", id)
		}
	}
	return response, nil
}

func checkRemovable(v view, id int32, replicas int) error {
	if replicas > 0 {
		return rejectf("node %d still has %d replicas: move them with gregor cluster drain %[1]d first", id, replicas)
	}
	leaving, isMember := v.member(id)
	if !isMember || canSpare(v.members, leaving) {
		return nil
	}
	var down []string
	for _, m := range v.members {
		if m.Voter && !m.healthy {
			down = append(down, fmt.Sprintf("node %d at %s", m.Node, m.Address))
		}
	}
	if down == nil {
		return rejectf("node %d is the only voter: add another node first", id)
	}
	return rejectf("without node %d the quorum would have no majority: first start, replace or remove %s",
		id, strings.Join(down, ", "))
}
