package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// ErrNoMajority is a call that has timed out while this node knew no leader.
var ErrNoMajority = errors.New("the cluster's quorum has no majority")

// These are calls that have timed out although this node knew the leader.
var (
	ErrNotTaken     = errors.New("does not take requests")
	ErrNotCommitted = errors.New("has not committed in time")
)

// ErrLogHangs is why a node's calls time out while its disk does not finish a write.
var ErrLogHangs = errors.New("a write to the quorum's log hangs")

var errNoLeader = errors.New("no leader is known")

// timeoutError matches context.DeadlineExceeded, so that clients get REQUEST_TIMED_OUT, without having its text.
type timeoutError struct{ error }

func (e timeoutError) Unwrap() []error { return []error{e.error, context.DeadlineExceeded} }

// explain returns the error of a call whose context has ended with ctxErr. lastErr is that of its last attempt, or nil.
func (n *Node) explain(ctxErr, lastErr error) error {
	switch {
	case n.Err() != nil:
		return n.Err()
	case errors.Is(ctxErr, context.Canceled):
		return ctxErr
	}
	return timeoutError{n.diagnose(lastErr)}
}

// diagnose says why the quorum does not make progress, as far as this node can tell.
func (n *Node) diagnose(lastErr error) error {
	if err := n.log.problem(); err != nil {
		return err
	}
	leader, known := n.Leader()
	switch {
	case !n.isMember(n.Self()):
		return fmt.Errorf("node %d is not a member of the quorum; it waits for the leader to add it", n.Self().Node)
	case !known:
		return n.noMajority()
	case lastErr != nil && !errors.Is(lastErr, errNoLeader):
		return fmt.Errorf("the quorum's leader, node %d at %s, %w from node %d: %v",
			leader.Node, leader.Address, ErrNotTaken, n.Self().Node, lastErr)
	}
	return fmt.Errorf("the quorum's leader, node %d at %s, %w; check the CPU and disks of "+
		"the voters and the network between them", leader.Node, leader.Address, ErrNotCommitted)
}

func (n *Node) noMajority() error {
	var voters int
	var unreachable []string
	fix := "start them or repair the network"
	for _, s := range n.Status().Servers {
		if !s.Voter {
			continue
		}
		voters++
		if s.Err != nil {
			unreachable = append(unreachable, fmt.Sprintf("node %d at %s (%v)", s.Node, s.Address, s.Err))
		}
		if s.Err != nil && !s.Gone() {
			fix = "check that they run and have CPU to spare, and then the network"
		}
	}
	if len(unreachable) == 0 {
		return fmt.Errorf("%w that node %d can see: no leader is in contact with it; check that %d of the %d voters run, "+
			"have CPU to spare, and can reach each other and this node", ErrNoMajority, n.Self().Node, voters/2+1, voters)
	}
	return fmt.Errorf("%w: it needs %d of its %d voters, and node %d cannot reach %s; %s",
		ErrNoMajority, voters/2+1, voters, n.Self().Node, strings.Join(unreachable, " and "), fix)
}
